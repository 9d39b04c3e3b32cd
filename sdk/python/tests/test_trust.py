"""What a verifying client remembers, and the lies that need no forged proof."""

import json
import os
import shutil
import stat
import subprocess
from base64 import b64encode
from datetime import timedelta
from hashlib import sha256
from pathlib import Path

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import Check, Client, Put
from scribe_ledger.testing import Node


def run_scribe(node: Node, *arguments: object) -> None:
    """Run the scribe program that is next to scribe-node."""
    program = Path(shutil.which(os.environ.get("TEST_SCRIBE_NODE", "scribe-node")) or "scribe-node")
    command = program.with_name("scribe"), *arguments, "--endpoint", node.url
    environment = {"AWS_EC2_METADATA_DISABLED": "true"}
    subprocess.run([str(part) for part in command], check=True, env=environment)


def fetch(node: Node, target: str) -> bytes:
    with httpx.Client(trust_env=False, timeout=60) as http:
        return http.get(node.url + target).raise_for_status().content


def test_state_file_is_shared_with_scribe(scribe_node: Node, tmp_path: Path) -> None:
    node, state, key = scribe_node, tmp_path / "trust", tmp_path / "key"
    key.write_text(node.verifier_key + "\r\n", encoding="utf-16")
    with Client(node.url, verify=key, state_file=state) as client:
        client.put("a", "1", prove=True)
        run_scribe(node, "audit", "--verifier-key", key, "--state", state)
        audit = json.loads(state.read_bytes())["audit"]
        run_scribe(node, "signing", "rotate", "--overlap", "0s")
        receipt = client.put("a", "2", prove=True)
    fields = json.loads(state.read_bytes())
    assert fields["audit"] == audit
    assert fields["given_keys"] == [node.verifier_key] != [k["key"] for k in fields["keys"]]
    assert stat.S_IMODE(state.stat().st_mode) == 0o600
    assert receipt.proof
    assert scribe.check_proof(receipt.proof, key, value="2").key == "a"
    run_scribe(node, "verify", "a", "--state", state, "--save", tmp_path / "proof")
    assert scribe.check_proof(tmp_path / "proof", fields["keys"][0]["key"], value="2").key == "a"


def test_receipt_survives_a_rotation(scribe_node: Node) -> None:
    def delay(call: Call) -> Reply:
        reply, proxy.handle = call.forward(), Call.forward
        run_scribe(scribe_node, "signing", "rotate", "--overlap", "0s")
        client.put("b", "2", prove=True)
        return reply

    key = scribe_node.verifier_key
    with (
        Proxy(scribe_node.url) as proxy,
        Client(proxy.url, verify=key, signed_answers=True) as client,
    ):
        seq, proxy.handle = client.put("a", "1").seq, delay
        receipt = client.put("a", "2", if_seq=seq, prove=True)
        assert receipt.proven
        assert receipt.proven.signed
        assert [entry.seq for entry in client.history("a")] == [receipt.seq, seq]


@pytest.mark.parametrize("is_pinned", [False, True])
def test_response_from_before_a_rotation_is_stale(scribe_node: Node, is_pinned: bool) -> None:
    def deny_consistency(call: Call) -> Reply:
        call.target = call.target.partition("&since=")[0]
        return problem(403, "forbidden") if "/consistency" in call.target else call.forward()

    node = scribe_node
    with Proxy(node.url) as proxy, Client(proxy.url, verify=node.verifier_key) as client:
        client.put("a", "1", prove=True)
        delayed = Reply(body=fetch(node, "/v1/proof/latest/a?value=1"))
        run_scribe(node, "signing", "rotate", "--overlap", "0s")
        if is_pinned:
            client.put("b", "2", prove=True)
        else:  # The client learns the new key, but does not get to move its pin.
            proxy.handle = deny_consistency
            with pytest.raises(scribe.OutcomeUnknownError):
                client.put("b", "2", prove=True)
        proxy.handle = lambda c: delayed if "/latest/" in c.target else c.forward()
        with pytest.raises(scribe.StaleError, match="retired"):
            client.get("a")
        proxy.handle = Call.forward
        assert client.get("a")


def test_state_file_fails_closed(node: Node, scribe_node: Node, tmp_path: Path) -> None:
    state = tmp_path / "trust"
    with Client(node.url, verify=node.verifier_key, state_file=state) as client:
        client.put("a", "1", prove=True)
    saved = state.read_bytes()
    other = Client(scribe_node.url, verify=scribe_node.verifier_key, state_file=state)
    with other, pytest.raises(scribe.ForkError):
        other.get("a")
    assert state.read_bytes() == saved
    state.write_bytes(b"")
    with pytest.raises(scribe.StateFileError, match="restore the file"):
        Client(node.url, verify=node.verifier_key, state_file=state)
    homeless = Client(node.url, verify=node.verifier_key, state_file=tmp_path / "missing/trust")
    with homeless, pytest.raises(scribe.StateFileError, match="cannot save"):
        homeless.get("a")


def test_max_age(node: Node, prefix: str) -> None:
    with Client(node.url, verify=node.verifier_key, max_age=timedelta(hours=1)) as client:
        seq = client.put(prefix, "a").seq
        assert [entry.seq for entry in client.range(prefix)] == [seq]
    with Client(node.url, verify=node.verifier_key, max_age=1e-6) as client:
        with pytest.raises(scribe.StaleError):
            client.get(prefix)
        with pytest.raises(scribe.StaleError):
            client.get_many([prefix])
        for entries in (client.range(prefix), client.history(prefix), client.entries(prefix)):
            with pytest.raises(scribe.StaleError):
                next(entries)
        assert client.get(prefix, as_of=seq)


def test_reading_does_not_grow_the_ledger(ledger: Client) -> None:
    ledger.put("a", "1")
    sizes = set()
    for _ in range(3):
        assert [*ledger.range()] == [*ledger.history("a")]
        assert ledger.pin
        sizes.add(ledger.pin.size)
    assert len(sizes) == 1


def test_proof_must_reach_its_checkpoint(proxy: Proxy, node: Node, prefix: str) -> None:
    def hide_recent_entries(call: Call) -> Reply:
        if call.target.startswith(("/v1/proof/latest", "/v1/proof/range", "/v1/proof/history")):
            call.target = call.target.replace("tail=1", "") + "&consistency=stale"
        return call.forward()

    with Client(node.url, verify=node.verifier_key) as writer:
        writer.put(prefix, "old")
        assert list(writer.history(prefix))
        writer.put(prefix, "new", prove=True)
    proxy.handle = hide_recent_entries
    with Client(proxy.url, verify=node.verifier_key) as client:
        entries = client.get(prefix), next(client.range(prefix)), next(client.history(prefix))
        assert [entry and entry.text for entry in entries] == ["new"] * 3


def test_forbidden_proof_causes_no_downgrade(proxy: Proxy, node: Node, prefix: str) -> None:
    forbidden = problem(403, "forbidden")
    proxy.handle = lambda c: forbidden if c.target.startswith("/v1/proof/") else c.forward()
    with Client(proxy.url, verify=node.verifier_key, prove_writes=False) as client:
        client.put(prefix, "a")
        with pytest.raises(scribe.UnprovableError):
            client.get(prefix)


@pytest.mark.parametrize("is_always_unsigned", [False, True])
def test_ledger_that_has_not_signed_yet(
    proxy: Proxy, node: Node, prefix: str, is_always_unsigned: bool
) -> None:
    note = f"{node.verifier_key.partition('+')[0]}\n0\n{b64encode(sha256().digest()).decode()}\n"
    absence = {"key": prefix, "as_of": 0, "found": False, "checkpoint": note, "segments": []}

    def start_slowly(call: Call) -> Reply:
        if call.target.startswith("/v1/proof/") and (is_always_unsigned or len(proxy.calls) == 2):
            return Reply(body=json.dumps(absence).encode())
        return problem(404, "no_route") if len(proxy.calls) == 3 else call.forward()

    proxy.handle = start_slowly
    with Client(proxy.url) as writer, Client(proxy.url, verify=node.verifier_key) as client:
        writer.put(prefix, "a")
        if is_always_unsigned:
            with pytest.raises(scribe.VerificationError, match="unsigned"):
                client.get(prefix)
        else:
            assert client.get(prefix)


@pytest.mark.parametrize("proves", [False, True])
@pytest.mark.parametrize("lie", ["altered", "duplicated", "replayed"])
def test_writer_checks_receipts(
    proxy: Proxy, node: Node, prefix: str, lie: str, proves: bool
) -> None:
    def deceive(call: Call) -> Reply:
        if call.target != "/v1/stream":
            return call.forward()
        if lie == "replayed":
            return next(c for c in proxy.calls if c.target == call.target).forward()
        if lie == "altered":
            call.body = call.body.replace(b"genuine", b"altered")
        reply = call.forward()
        if lie == "duplicated":
            reply.body = reply.body.splitlines(keepends=True)[0] * 2
        return reply

    with Client(proxy.url, verify=node.verifier_key, prove_writes=proves) as client:
        writer = client.writer()
        for _ in range(2):
            writer.flush()
            writer.put(prefix, "genuine")
            writer.put(prefix, "genuine")
        proxy.handle = deceive
        with pytest.raises(scribe.OutcomeUnknownError, match="invalid proof"):
            writer.flush()


def test_proven_batch(proxy: Proxy, node: Node, prefix: str) -> None:
    with Client(proxy.url, verify=node.verifier_key) as client:
        ops = [Check(prefix, if_absent=True), Put(prefix, "genuine")]
        receipt = client.batch(ops, prove=True)
        assert receipt.proven
        assert (receipt.proven.guarantee, receipt.proven.as_of) == ("current", receipt.seq)
        # The first edit makes the failing check hold. The second alters the value.
        edits = [(b'/","if_none', b'x","if_none', ops), (b"genuine", b"altered", ops[1:])]
        for old, new, sent in edits:

            def edit(call: Call, old: bytes = old, new: bytes = new) -> Reply:
                call.body = call.body.replace(old, new)
                return call.forward()

            proxy.handle = edit
            with pytest.raises(scribe.OutcomeUnknownError) as caught:
                client.batch(sent, prove=True)
            assert isinstance(caught.value.__cause__, scribe.VerificationError)


def test_saved_responses(ledger: Client, scribe_node: Node) -> None:
    node, key = scribe_node, scribe_node.verifier_key
    ledger.batch([Put("a", "1"), Put("a", "2"), Put("b", "3")], prove=True)
    older = scribe.check_checkpoint(fetch(node, "/checkpoint?current=1"), key)
    windows = fetch(node, "/verify/a").decode().replace("\n", "\r\n").encode("utf-16")
    assert scribe.check_proof(windows, key, key="a", value="2").seq == 1
    with pytest.raises(scribe.VerificationError, match="another key"):
        scribe.check_proof(windows, key, key="b")
    latest = fetch(node, "/v1/proof/latest/a?value=1")
    assert [entry.text for entry in scribe.check_latest(latest, key, "a").entries] == ["2"]
    with pytest.raises(scribe.VerificationError):
        scribe.check_latest(latest, key, "a", min_size=99)
    with pytest.raises(scribe.VerificationError, match="cannot be checked offline"):
        scribe.check_latest(fetch(node, "/v1/proof/latest/a?since=1"), key, "a")
    history = scribe.check_history(fetch(node, "/v1/proof/history/a"), key, "a")
    assert ([entry.seq for entry in history.entries], history.from_seq) == ([1, 0], 0)
    page = fetch(node, "/v1/proof/range?limit=1")
    first = scribe.check_range(page, key)
    assert first.next_start
    page = fetch(node, f"/v1/proof/range?cursor={json.loads(page)['next']}")
    rest = scribe.check_range(page, key, start=first.next_start, as_of=first.as_of - 1)
    assert ([entry.seq for entry in first.entries + rest.entries], rest.next_start) == (
        [1, 2],
        None,
    )
    newer = rest.checkpoint
    proof = fetch(node, f"/v1/proof/consistency?from={older.size}&to={newer.size}")
    scribe.check_consistency(proof, older, newer)


def test_unreadable_file_is_not_a_proof(node: Node) -> None:
    with pytest.raises(scribe.VerificationError, match="invalid start byte"):
        scribe.check_proof(b"\x80", node.verifier_key)
    with pytest.raises(scribe.VerificationError, match="larger than 256 MiB"):
        scribe.check_evidence(bytes((256 << 20) + 1), node.verifier_key)


def test_file_name_is_not_a_proof(node: Node) -> None:
    with pytest.raises(scribe.VerificationError, match="pass a file as a pathlib"):
        scribe.check_proof("contract.tlog-proof", node.verifier_key)


@pytest.mark.parametrize("route", ["/kv/", "/answer", "/state", "/latest/", "/verify/", "current="])
def test_calls_outlast_rotations(scribe_node: Node, route: str) -> None:
    def delay(call: Call) -> Reply:
        reply = call.forward()
        if routes and routes[0] in call.target:
            routes.pop(0)
            run_scribe(node, "signing", "rotate", "--overlap", "0s")
        return reply

    node, routes, key = scribe_node, [route, "/key/changes"], scribe_node.verifier_key
    with Client(node.url) as plain:
        seq = plain.put("a", "1").seq
    run_scribe(node, "signing", "rotate", "--overlap", "0s")
    if route == "/kv/":  # The signer is trusted, until the client asks about the second one.
        key = fetch(node, "/checkpoint/key").decode()
        run_scribe(node, "signing", "rotate", "--overlap", "1h")
    with Proxy(node.url) as p, Client(p.url, verify=key, signed_answers=route == "/answer") as c:
        p.handle, p.has_state_proofs = delay, route == "/state"
        if route == "/kv/":
            assert c.put("a", "2", prove=True).proven
        elif route == "current=":
            assert list(c.entries())
        else:
            assert c.get("a", seq=seq if route == "/verify/" else None)
    assert not routes
