"""Confirmations by an auditor, and kept answers."""

import json
from base64 import b64encode
from dataclasses import replace
from hashlib import sha256
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply
from scribe_ledger import Client, _evidence_read
from scribe_ledger.testing import Node


class Auditor:
    """Confirms a ledger without checking it."""

    def __init__(self, name: str = "auditor/acme") -> None:
        self._private = Ed25519PrivateKey.generate()
        public = b"\x04" + self._private.public_key().public_bytes_raw()
        self._id = sha256(f"{name}\n".encode() + public).digest()[:4]
        self.key = f"{name}+{self._id.hex()}+{b64encode(public).decode()}"

    def sign(self, note: str, seconds: int = 1) -> str:
        """Return the line that cosigns a note."""
        text = note.split("\n\n")[0]
        signature = self._private.sign(f"cosignature/v1\ntime {seconds}\n{text}\n".encode())
        data = self._id + seconds.to_bytes(8, "big") + signature
        return f"— auditor/acme {b64encode(data).decode()}\n"

    def confirm(self, node: Node) -> None:
        note = Call("GET", "/checkpoint?current=1", {}, b"", node.url).forward().body.decode()
        body = json.dumps({"auditor": self.key, "checkpoint": note + self.sign(note)}).encode()
        assert Call("POST", "/v1/audits", {}, body, node.url).forward().status == 204


def test_forged_confirmations() -> None:
    vectors = json.loads((Path(__file__).parents[2] / "testdata/evidence_v2.json").read_bytes())
    vector = next(v for v in vectors if v["name"] == "confirmation")
    document, auditor = json.loads(vector["proof"]), Auditor()
    note = document["audit"]["checkpoint"]
    end_of_9999 = 253_402_300_799

    def check(line: str) -> scribe.Confirmation | None:
        document["audit"]["checkpoint"] = note + line
        file = scribe.check_evidence(json.dumps(document), vector["keys"], auditor=auditor.key)
        return file.confirmed

    assert check(auditor.sign(note, end_of_9999))
    with pytest.raises(scribe.VerificationError, match="signature has an invalid time"):
        check(auditor.sign(note, end_of_9999 + 1))
    with pytest.raises(scribe.VerificationError, match="auditor's signature is invalid"):
        check(auditor.sign("another checkpoint"))


@pytest.mark.parametrize("signed", [False, True])
def test_audited(node: Node, prefix: str, signed: bool) -> None:
    (auditor := Auditor()).confirm(node)
    with Client(node.url, verify=node.verifier_key, signed_answers=signed) as client:
        client.put(prefix, "1")
        proven = next(client.history(prefix)).proven
        assert proven
        assert not client.audited(proven, auditor.key).entries
        auditor.confirm(node)
        found = client.audited(proven, auditor.key)
        assert (found.entries, found.complete) == (True, not signed)
        assert client.audited(proven, Auditor().key) == scribe.Audited(False, False, None)
        forked = replace(proven, checkpoint=replace(proven.checkpoint, root=bytes(32)))
        with pytest.raises(scribe.ForkError):
            client.audited(forked, auditor.key)


def test_confirmed_evidence(node: Node, proxy: Proxy, prefix: str) -> None:
    def confirm_later(call: Call) -> Reply:
        if (reply := call.forward()).status == 409:
            auditor.confirm(node)
        return reply

    def check(text: str, key: str | None = None) -> scribe.Confirmation | None:
        return scribe.check_evidence(text, node.verifier_key, auditor=key).confirmed

    auditor = Auditor()
    with Client(proxy.url, verify=node.verifier_key) as client:
        client.put(prefix, "1")
        with pytest.raises(scribe.UnavailableError, match="audit_timeout"):
            client.evidence(prefix, auditor=auditor.key, audit_timeout=0.001)
        unconfirmed = client.evidence(prefix)
        proxy.handle = confirm_later
        file = client.evidence(prefix, auditor=auditor.key)
    found = check(scribe.evidence_html(file).replace('"size": 1', ""), auditor.key)
    assert found
    assert (found, found.auditor) == (file.confirmed, "acme")
    assert check(file.json) is None
    for text, key in (file.json, Auditor().key), (unconfirmed.json, auditor.key):
        with pytest.raises(scribe.InconclusiveError, match="not confirmed by this auditor"):
            check(text, key)
    with pytest.raises(ValueError, match="witness"):
        check(file.json, Auditor("acme").key)
    signature, document = found.checkpoint.note.split()[-1], json.loads(file.json)
    document["audit"]["proofs"][0].reverse()
    for forged in json.dumps(document), file.json.replace(signature[20:40], "A" * 20):
        with pytest.raises(scribe.VerificationError):
            check(forged, auditor.key)


@pytest.mark.parametrize(
    ("is_signed", "sample", "reads", "reason"),
    [
        (True, 1, 2, None),
        (False, 1, 2, "signed_answers=True"),
        (True, 1e-12, 2, "answer_sample"),
        (True, 1, 0, "no result rested on a signed answer"),
    ],
)
def test_empty_answer_log_causes_one_warning(
    node: Node,
    tmp_path: Path,
    caplog: pytest.LogCaptureFixture,
    is_signed: bool,
    sample: float,
    reads: int,
    reason: str | None,
) -> None:
    with Client(
        node.url,
        verify=node.verifier_key,
        signed_answers=is_signed,
        answer_log=tmp_path / "answers.log",
        answer_sample=sample,
    ) as client:
        for _ in range(reads):
            client.get("absent")
        assert len(caplog.messages) == bool(reason and reads)
    assert [bool(reason and reason in text) for text in caplog.messages] == [True] * bool(reason)


def test_evidence_is_compared_with_kept_answers(
    node: Node, prefix: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_evidence_read, "MAX_INCLUDED", 2)
    log = tmp_path / "answers.log"
    for sample in 1, 1e-12:
        with Client(node.url, verify=node.verifier_key, answer_log=log, answer_sample=sample) as c:
            c.batch([scribe.Put(prefix + key, "") for key in "abc"])
            c.evidence(prefix)
            c.evidence(prefix, history=True)
            c.get(prefix)
    formats = [json.loads(line)["format"] for line in log.read_text().splitlines()]
    assert (formats, log.stat().st_mode & 0o777) == (["scribe-answer-v1"] * 4, 0o600)
    with pytest.raises(scribe.ScribeError, match="cannot keep"):
        Client(node.url, verify=node.verifier_key, answer_log=tmp_path)
    monkeypatch.setattr(_evidence_read, "end_of", lambda _: 1)  # The read then finds nothing.
    with (
        Client(node.url, verify=node.verifier_key) as c,
        pytest.raises(scribe.VerificationError, match="differs from a verified read"),
    ):
        c.evidence(prefix)
