"""`async for` over a `Client`: it polls, and sleeps in the event loop until a descriptor is readable or a poll is due."""

import asyncio
import select

import rialto

POLL_SECONDS = 0.001
"""Repeats and heartbeats need a poll this often. Other tasks get their turn as often, however many events come."""


class AsyncEvents:
    """It takes an event from the client only in the step that returns it, so a cancelled wait loses none."""

    def __init__(self, client: rialto.Client) -> None:
        self.client = client
        # One descriptor for all. It also stays valid in the event loop when another task closes the client.
        self.epoll = select.epoll()
        for fd in client.fds():
            self.epoll.register(fd, select.EPOLLIN)
        self.yield_at = 0.0

    def __aiter__(self) -> "AsyncEvents":
        return self

    async def __anext__(self) -> object:
        loop = asyncio.get_running_loop()
        if loop.time() >= self.yield_at:
            await asyncio.sleep(0)
            self.yield_at = loop.time() + POLL_SECONDS
        while not self.client.closed:
            if (event := self.client.poll()) is not None:
                return event
            await self.sleep(loop)
            self.yield_at = loop.time() + POLL_SECONDS
        raise StopAsyncIteration

    async def sleep(self, loop: asyncio.AbstractEventLoop) -> None:
        woken = asyncio.Event()
        timer = loop.call_later(POLL_SECONDS, woken.set)
        loop.add_reader(self.epoll, woken.set)
        try:
            await woken.wait()
        finally:
            timer.cancel()
            loop.remove_reader(self.epoll)
