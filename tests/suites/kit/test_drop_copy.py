"""Python's reader of drop copies. The client crate tests its rules: here is what the translation adds."""

import asyncio
import itertools
import json
from decimal import Decimal

import pytest
import rialto
from harness import run

LOGIN = "127.0.0.1:9011", "ALFADC", "practice"


def up_to(kind, copy):
    """The executions before the next event of this kind."""
    before = itertools.takewhile(lambda it: it.kind != kind, iter(lambda: copy.poll(60), None))
    return [it for it in before if isinstance(it, rialto.Execution)]


def trade(node, *quantities):
    for shares in quantities:
        node.rialto("order", "sell", "ALPH", shares, "10.05", "--user", "BRVO01")
        node.rialto("order", "buy", "ALPH", shares, "10.05", "--user", "ALFA01")


def test_a_second_reader_continues_behind_the_last_event_that_the_first_has_given_out(node):
    trade(node, 10, 20, 30)
    node.services.start()
    with rialto.DropCopy(*LOGIN) as copy:
        assert copy.bookmark() is None
        first = next(it for it in copy if isinstance(it, rialto.Execution))
        bookmark = copy.bookmark()
    assert (first.kind, first.number, first.user, first.account) == ("executed", 1, "ALFA01", "A001")
    assert (first.side, first.short, first.quantity, first.symbol) == ("buy", None, 10, "ALPH")
    assert (first.price, first.open, first.match_number) == (Decimal("10.05"), 0, 1)

    async def next_execution(copy):
        async for it in copy:
            if isinstance(it, rialto.Execution):
                return it

    with rialto.DropCopy(*LOGIN, resume=json.loads(json.dumps(bookmark))) as copy:
        assert [it.quantity for it in up_to("caught_up", copy)] == [20, 30]
        node.rialto("admin", "bust", 2, "--why", "test")
        bust = asyncio.run(asyncio.wait_for(next_execution(copy), 60))
        assert (bust.kind, bust.number, bust.match_number, bust.quantity) == ("broken", 4, 2, 20)


def test_a_password_leaves_the_host_in_clear_text_only_if_that_is_asked_for():
    for keywords in ({}, {"server_name": "venue"}, {"certificate": "none"}):
        with pytest.raises(ValueError):
            rialto.DropCopy("192.0.2.1:9011", "ALFADC", "practice", **keywords)  # only a poll would connect


def test_with_tls_it_trusts_only_its_certificate(node, tmp_path):
    for name in ("venue", "other"):
        subject = "-subj", "/CN=venue", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"
        files = "-keyout", tmp_path / f"{name}.key", "-out", tmp_path / f"{name}.pem"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *subject, *files)
    tls = {"tls_certificate": str(tmp_path / "venue.pem"), "tls_key": str(tmp_path / "venue.key"), "gateways_tls": True}
    node.config["serve"] |= tls
    trade(node, 10)
    node.services.start()
    with rialto.DropCopy(*LOGIN, certificate=(tmp_path / "other.pem").read_text()) as copy:
        assert "certificate" in str(copy.poll(60))
    with rialto.DropCopy(*LOGIN, certificate=(tmp_path / "venue.pem").read_text()) as copy:
        assert [it.quantity for it in up_to("caught_up", copy)] == [10]
