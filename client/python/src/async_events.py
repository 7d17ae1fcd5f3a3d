"""`async for` over a `Client` or a `DropCopy`: it polls, and sleeps in the event loop until a descriptor is readable or a poll is due."""

import asyncio
import select

import rialto

TURN_SECONDS = 0.001
"""Other tasks get their turn this often, however many events come."""


class AsyncEvents:
    """It takes an event from the client only in the step that returns it, so a cancelled wait loses none."""

    def __init__(self, client: rialto.Client | rialto.DropCopy, fds: list[int], poll_seconds: float) -> None:
        self.client, self.poll_seconds = client, poll_seconds
        # One descriptor for all. It also stays valid in the event loop when another task closes the client.
        self.epoll = select.epoll()
        for fd in fds:
            self.epoll.register(fd, select.EPOLLIN)
        self.yield_at = 0.0

    def __aiter__(self) -> "AsyncEvents":
        return self

    async def __anext__(self) -> object:
        loop = asyncio.get_running_loop()
        if loop.time() >= self.yield_at:
            await asyncio.sleep(0)
            self.yield_at = loop.time() + TURN_SECONDS
        while not self.client.closed:
            if (event := self.client.poll()) is not None:
                return event
            await self.sleep(loop)
            self.yield_at = loop.time() + TURN_SECONDS
        raise StopAsyncIteration

    async def sleep(self, loop: asyncio.AbstractEventLoop) -> None:
        woken = asyncio.Event()
        timer = loop.call_later(self.poll_seconds, woken.set)
        loop.add_reader(self.epoll, woken.set)
        try:
            await woken.wait()
        finally:
            timer.cancel()
            loop.remove_reader(self.epoll)
