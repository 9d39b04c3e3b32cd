"""Calls that are too large for one request. docs/internals/thresholds.md lists the sizes."""

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply
from scribe_ledger import Client, Put, Receipt
from scribe_ledger.testing import Node

KEYS_PER_READ = 1000
OPS_PER_STREAM = 4096


@pytest.mark.parametrize("verified", [False, True])
@pytest.mark.parametrize(("count", "requests"), [(KEYS_PER_READ, 1), (KEYS_PER_READ + 2, 2)])
def test_get_many_reads_one_state_in_several_requests(
    node: Node, proxy: Proxy, prefix: str, verified: bool, count: int, requests: int
) -> None:
    keys = [f"{prefix}{i:04}" for i in reversed(range(count))]
    stored = {key: key.encode() for key in keys[:3] + keys[KEYS_PER_READ - 3 : -1]}
    target = "/v1/proof/state" if verified else "/v1/get"
    reads: list[Call] = []
    with Client(node.url) as other:
        other.batch([Put(key, value) for key, value in stored.items()])

        def overwrite_after_each_read(call: Call) -> Reply:
            reply = call.forward()
            if call.method == "POST" and call.target.startswith(target):
                reads.append(call)
                other.batch([Put(key, "too late") for key in keys[-2:]])
            return reply

        proxy.has_state_proofs = True
        proxy.handle = overwrite_after_each_read
        with Client(proxy.url, verify=node.verifier_key if verified else None) as client:
            entries = client.get_many(keys)

    assert [entry.value if entry else None for entry in entries] == [stored.get(k) for k in keys]
    assert len(reads) == requests


@pytest.mark.parametrize("verified", [False, True])
def test_writer_continues_in_another_request(
    node: Node, proxy: Proxy, prefix: str, verified: bool
) -> None:
    keys = [f"{prefix}{i:04}" for i in range(OPS_PER_STREAM)]
    results: list[tuple[str, object]] = []
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key if verified else None) as client:
        with client.writer(lambda *result: results.append(result), flush_interval=None) as writer:
            for key in keys:
                writer.put(key, "first")
            writer.put(keys[0], "second")
            writer.put(keys[-1], "rejected", if_absent=True)

        streams = [call for call in proxy.calls if call.target == "/v1/stream"]
        assert [call.body.count(b"\n") for call in streams] == [OPS_PER_STREAM, 2]
        assert [key for key, _ in results] == [*keys, keys[0], keys[-1]]
        assert isinstance(results[-1][1], scribe.ConditionFailedError)
        seqs = [result.seq for _, result in results if isinstance(result, Receipt)]
        assert len(seqs) == OPS_PER_STREAM + 1
        assert seqs == sorted(set(seqs))
        versions = [(entry.seq, entry.text) for entry in client.history(keys[0])]
        assert versions == [(seqs[-1], "second"), (seqs[0], "first")]
        versions = [(entry.seq, entry.text) for entry in client.history(keys[-1])]
        assert versions == [(seqs[-2], "first")]
