"""Hooks of schemathesis: each request is signed as it is sent."""

import itertools

import requests
import schemathesis
from harness import Api

SIGNERS = itertools.cycle(Api("", f"suite-key-{n}") for n in range(20))


class Signed(requests.auth.AuthBase):
    def __call__(self, request):
        body = request.body or b""
        body = body.encode() if isinstance(body, str) else body
        request.headers.update(next(SIGNERS).headers(request.method, request.path_url, body))
        return request


schemathesis.auth.set_from_requests(Signed())
