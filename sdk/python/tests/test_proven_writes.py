"""A verifying client checks its endpoint, and proves its writes."""

import asyncio
import json
import logging
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from proxy import Call, Proxy, Reply, problem
from scribe_ledger import (
    Add,
    AsyncClient,
    Client,
    ConditionFailedError,
    ForbiddenError,
    LogHandler,
    OutcomeUnknownError,
    Receipt,
    ScribeError,
    ServerError,
    Transfer,
    UnavailableError,
    UnprovenWriteError,
    VerificationError,
    deadline,
)
from scribe_ledger.testing import Node, run_node

CASES = json.loads((Path(__file__).parents[2] / "testdata/proven_writes.json").read_bytes())
PROOF_FIELDS = "proof", "consistency", "answer", "state"


@pytest.fixture(scope="module")
def foreign() -> Iterator[Node]:
    with run_node() as node, Client(node.url, verify=node.verifier_key) as client:
        client.put("k", "v")
        yield node


@pytest.fixture(autouse=True)
def shorten_backoffs(monkeypatch: pytest.MonkeyPatch, node: Node) -> None:
    with Client(node.url, verify=node.verifier_key) as client:
        client.put("published", "v")  # The cases count on a published checkpoint.
    monkeypatch.setattr("scribe_ledger._transport.backoff", lambda *_: 0.005)


def strip_proofs(reply: Reply) -> Reply:
    fields = {k: v for k, v in json.loads(reply.body).items() if k not in PROOF_FIELDS}
    reply.body = json.dumps(fields | {"proof_missing": "no member can sign"}).encode()
    return reply


def break_signature(reply: Reply) -> Reply:
    fields = json.loads(reply.body)
    proof = fields["proof"]
    fields["proof"] = proof[:-20] + ("B" if proof[-20] == "A" else "A") + proof[-19:]
    reply.body = json.dumps(fields).encode()
    return reply


def is_for_proof(call: Call) -> bool:
    return call.target.startswith(("/v1/proof/", "/verify/", "/checkpoint?"))


class Script:
    """The endpoint of one case."""

    def __init__(self, case: dict[str, Any], foreign: Node) -> None:
        self._case, self._foreign = case, foreign
        self._can_sign = True
        self.checks = 0
        self.sends: list[Call] = []

    def _step(self, script: str, index: int) -> str:
        steps: list[str] = self._case.get(script, ["ok"])
        return steps[min(index, len(steps) - 1)]

    def __call__(self, call: Call) -> Reply:
        if call.target == "/checkpoint":
            step = self._step("checkpoints", self.checks)
            self.checks += 1
            if step == "foreign":
                call.upstream = self._foreign.url
            return problem(404, "no_route") if step == "none" else call.forward()

        if call.method != "PUT":
            is_withheld = is_for_proof(call) and not self._can_sign
            return problem(503, "no_signer") if is_withheld else call.forward()

        step = self._step("proofs", len(self.sends))
        self.sends.append(call)
        self._can_sign = step != "missing"
        if step in ("unavailable", "forbidden"):
            return problem(503 if step == "unavailable" else 403, step)
        if step == "invalid":
            return break_signature(call.forward())
        return strip_proofs(call.forward()) if step == "missing" else call.forward()


def classify(error: ScribeError) -> str:
    if isinstance(error, UnprovenWriteError):
        assert error.repeat_until
        assert f"only safe repeat is one with idempotency_key={error.idempotency_key!r}" in str(
            error
        )
        return "unproven"
    if isinstance(error, OutcomeUnknownError) and isinstance(error.__cause__, VerificationError):
        return "invalid"
    if isinstance(error, UnavailableError):
        return "no_trusted_endpoint"
    return "rejected" if isinstance(error, ForbiddenError) else repr(error)


@pytest.mark.parametrize("kind", [Client, AsyncClient])
@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_shared_table(
    case: dict[str, Any], kind: Any, node: Node, foreign: Node, proxy: Proxy, prefix: str
) -> None:
    script = Script(case, foreign)
    proxy.handle = script
    verify = node.verifier_key if case.get("has_key", True) else None
    client = kind(proxy.url, verify=verify, prove_writes=not case.get("opted_out"))
    writes, want = case.get("writes", 1), case["want"]

    async def put() -> Receipt:
        result = client.put(prefix, "v", prove=case.get("prove", False))
        receipt: Receipt = await result if kind is AsyncClient else result
        return receipt

    async def run() -> str:
        try:
            receipts = [await put() for _ in range(writes)]
        except ScribeError as error:
            return classify(error)
        finally:
            await client.aclose() if kind is AsyncClient else client.close()
        return "proven" if receipts[-1].proven else "receipt"

    got = {"result": asyncio.run(run()), "checks": script.checks, "sends": len(script.sends)}
    assert {name: got[name] for name in want} == want
    keys = {call.headers["Idempotency-Key"] for call in script.sends}
    assert len(keys) == min(writes, len(script.sends))
    assert all("X-Scribe-Resend-Age" in call.headers for call in script.sends[writes:])


def test_every_kind_of_write_is_proven(node: Node, prefix: str) -> None:
    with Client(node.url, verify=node.verifier_key) as client:
        receipts = [
            client.put_stream(f"{prefix}k", [b"v"]),
            client.delete(f"{prefix}k"),
            client.add(f"{prefix}n", 1),
            client.transact(lambda tx: tx.put(f"{prefix}k", "w")).receipt,
        ]
    assert all(receipt and receipt.proven for receipt in receipts)


def test_no_kind_of_write_reaches_another_ledger(node: Node, foreign: Node, prefix: str) -> None:
    with Client(foreign.url, verify=node.verifier_key) as client:
        with pytest.raises(UnavailableError, match="belong to the same ledger"):
            client.add(f"{prefix}n", 1)
        with pytest.raises(UnavailableError):
            client.transact(lambda tx: tx.put(f"{prefix}k", "v"))
        with pytest.raises(UnavailableError), client.writer() as writer:
            writer.put(f"{prefix}k", "v")
        adds = [Add(f"{prefix}a", -1), Add(f"{prefix}b", 1)]
        results = client.transfer_many(Transfer(f"{prefix}{i}", adds) for i in range(2))
        assert [result.outcome for result in results] == ["unknown"] * 2
    with Client(foreign.url) as client:
        assert not list(client.range(prefix))


def test_concurrent_first_writes_share_a_check(node: Node, proxy: Proxy, prefix: str) -> None:
    async def run() -> None:
        async with AsyncClient(proxy.url, verify=node.verifier_key) as client:
            await asyncio.gather(*(client.put(f"{prefix}{i}", "v") for i in range(4)))

    asyncio.run(run())
    assert [call.target for call in proxy.calls].count("/checkpoint") == 1


def test_a_deadline_ends_the_resends(
    node: Node, proxy: Proxy, prefix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The deadline replaces the limit of a call without one."""
    monkeypatch.setattr("scribe_ledger._transport._MAX_SIGNER_WAIT", 0)
    with Client(proxy.url, verify=node.verifier_key) as client:
        proxy.handle = Script({"proofs": ["missing", "missing", "ok"]}, node)
        with deadline(60):
            assert client.put(prefix, "v").proven

        proxy.handle = Script({"proofs": ["missing"]}, node)
        with pytest.raises(UnprovenWriteError), deadline(2):
            client.put(prefix, "w")


def test_a_batch_is_resent_for_its_proof(node: Node, proxy: Proxy, prefix: str) -> None:
    def handle(call: Call) -> Reply:
        if [c.target.partition("?")[0] for c in proxy.calls].count("/v1/batch") != 1:
            return call.forward()
        return problem(503, "no_signer") if is_for_proof(call) else strip_proofs(call.forward())

    proxy.handle = handle
    with Client(proxy.url, verify=node.verifier_key) as client:
        receipt = client.add(prefix, 5)
    assert (receipt.balance, receipt.replayed, bool(receipt.proven)) == (5, True, True)


def withhold_proofs(call: Call) -> Reply:
    return problem(503, "no_signer") if is_for_proof(call) else call.forward()


def test_a_writer_proves_once_per_flush(node: Node, proxy: Proxy, prefix: str) -> None:
    results: list[Receipt | ServerError] = []
    with (
        Client(proxy.url, verify=node.verifier_key) as client,
        client.writer(lambda _, result: results.append(result), flush_interval=None) as writer,
    ):
        for i in range(50):
            writer.put(f"{prefix}{i}", "v")
    assert len(results) == 50
    assert all(isinstance(result, Receipt) and result.proven for result in results)
    assert [c.target for c in proxy.calls] == ["/checkpoint", "/v1/stream", "/v1/proof/answer"]


@pytest.mark.parametrize("signed_answers", [False, True])
def test_a_writer_proves_conditions(
    node: Node, proxy: Proxy, prefix: str, signed_answers: bool
) -> None:
    def drop_condition(call: Call) -> Reply:
        call.body = call.body.replace(b',"if_none_match":"*"', b"")
        call.headers["Content-Length"] = str(len(call.body))
        return call.forward()

    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key, signed_answers=signed_answers) as client:
        writer = client.writer(flush_interval=None)
        writer.put(prefix, "v", if_absent=True)
        writer.flush()
        writer.put(prefix, "w", if_absent=True)
        with pytest.raises(ConditionFailedError):
            writer.flush()

        proxy.handle = drop_condition
        writer.put(prefix, "w", if_absent=True)
        with pytest.raises(OutcomeUnknownError, match="although a condition failed"):
            writer.flush()


def test_a_writer_reports_a_missing_proof_once(node: Node, proxy: Proxy, prefix: str) -> None:
    proxy.handle = withhold_proofs
    with Client(proxy.url, verify=node.verifier_key) as client:
        writer = client.writer(flush_interval=None)
        writer.put(f"{prefix}a", "v")
        writer.delete(f"{prefix}absent")
        with pytest.raises(UnprovenWriteError) as raised:
            writer.flush()
        assert [key for key, _ in raised.value.dropped] == [f"{prefix}a", f"{prefix}absent"]
        assert raised.value.repeat_until

        proxy.handle = Call.forward
        writer.put(f"{prefix}b", "v")
        writer.flush()
    assert [c.body.count(b"\n") for c in proxy.calls if c.target == "/v1/stream"] == [2, 1]


def test_a_handler_keeps_no_unproven_records(
    node: Node, proxy: Proxy, prefix: str, capfd: pytest.CaptureFixture[str]
) -> None:
    proxy.handle = withhold_proofs
    with Client(proxy.url, verify=node.verifier_key) as client:
        handler = LogHandler(client, prefix)
        for text in "first", "second":
            handler.handle(logging.makeLogRecord({"name": "app", "msg": text}))
            handler.flush()
        handler.close()
    assert [c.body.count(b"\n") for c in proxy.calls if c.target == "/v1/stream"] == [1, 1]
    assert "records that it cannot prove" in capfd.readouterr().err
