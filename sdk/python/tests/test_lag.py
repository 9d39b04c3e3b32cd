"""An honest server that lags, such as an archive reader, is never accused."""

from collections.abc import Callable, Iterator

import pytest

from proxy import Call, Proxy, Reply, problem
from scribe_ledger import (
    Client,
    InconclusiveError,
    OutcomeUnknownError,
    RollbackError,
    VerificationError,
)
from scribe_ledger.testing import Node

LARGE = bytes(32 << 10)  # No proof has this value.
# The path of the request that the lagging server gets, and the read.
READS: dict[str, tuple[str, Callable[[Client, str, int], object]]] = {
    "get": ("/v1/kv/", lambda client, key, _: client.get(key)),
    "version": ("/verify/", lambda client, key, seq: client.get(key, seq=seq)),
    "history": ("/v1/history/", lambda client, key, _: list(client.history(key))),
    "range": ("/v1/range", lambda client, key, _: list(client.range(key))),
    "entries": ("/v1/entries", lambda client, key, seq: list(client.entries(key, from_seq=seq))),
}


@pytest.fixture
def verified(node: Node, proxy: Proxy) -> Iterator[Client]:
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key) as client:
        yield client


def omit_entry(call: Call, applied: int) -> Reply:
    """Return the response of a server that lacks the entry, and reports its last seq."""
    reply = problem(404, "key_not_found")
    if call.target.startswith(("/v1/range", "/v1/entries")):
        reply = Reply(200, b'{"entries":[]}', {"Content-Type": "application/json"})
    reply.headers["X-Scribe-Applied"] = str(applied)
    return reply


@pytest.mark.parametrize("name", READS)
@pytest.mark.parametrize(("lag", "kind"), [(1, RollbackError), (-100, VerificationError)])
def test_only_a_server_that_has_the_entry_withholds_it(
    verified: Client, proxy: Proxy, prefix: str, name: str, lag: int, kind: type[Exception]
) -> None:
    verified.put(prefix[:-1], "earlier")
    seq = verified.put(prefix, LARGE).seq
    path, read = READS[name]
    proxy.handle = lambda c: omit_entry(c, seq - lag) if c.target.startswith(path) else c.forward()
    with pytest.raises(kind):
        read(verified, prefix, seq)


def test_a_stale_read_asks_again_for_an_inclusion_proof(
    verified: Client, proxy: Proxy, prefix: str
) -> None:
    def lag_if_stale(call: Call) -> Reply:
        lags = call.target.startswith("/verify/") and "consistency=stale" in call.target
        return omit_entry(call, seq - 1) if lags else call.forward()

    verified.put(prefix[:-1], "earlier")
    seq = verified.put(prefix, "1").seq
    proxy.handle = lag_if_stale
    entry = verified.get(prefix, seq=seq, stale=True)
    assert entry
    assert entry.value == b"1"


@pytest.mark.parametrize(
    ("headers", "kind"),
    [({"X-Scribe-Applied": "1000000"}, InconclusiveError), ({}, VerificationError)],
)
def test_the_state_of_an_archive_reader_contradicts_no_rejection(
    verified: Client, proxy: Proxy, prefix: str, headers: dict[str, str], kind: type[Exception]
) -> None:
    def reject_writes(call: Call) -> Reply:
        if call.method == "PUT":
            return problem(412, "precondition_failed")
        reply = call.forward()
        reply.headers.update(headers)
        return reply

    proxy.handle = reject_writes
    with pytest.raises(OutcomeUnknownError) as raised:
        verified.put(prefix, "1", if_absent=True)
    assert isinstance(raised.value.__cause__, kind)
