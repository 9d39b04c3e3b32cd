"""Forks and losses across failovers and restores, and signed times. A proxy plays the ledger."""

import json
import time
from base64 import b64encode
from hashlib import sha256
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply
from scribe_ledger._proofs.merkle import leaf_hash, root_of


class Ledger:
    """A signing key and up to two entries, each of which is one letter."""

    def __init__(self, origin: str, entries: str) -> None:
        self.origin, self.leaves = origin, [leaf_hash(entry.encode()) for entry in entries]
        self._key = Ed25519PrivateKey.generate()
        public = b"\x01" + self._key.public_key().public_bytes_raw()
        self._id = sha256(origin.encode() + b"\n" + public).digest()[:4]
        self.verifier = f"{origin}+{self._id.hex()}+{b64encode(public).decode()}"
        self.changes: list[str] = []

    def sign(self, body: str) -> str:
        return f"— {self.origin} {b64encode(self._id + self._key.sign(body.encode())).decode()}\n"

    def succeed(self, former: Ledger) -> None:
        """Publish a failover that kept the first entry of former."""
        body = (
            f"scribe ledger keys, version 1\norigin {self.origin}\nafter 1\ncluster 1\n"
            f"reason restored\nformer {former.origin} 1\nends {former.leaves[0].hex()}\n"
            f"key {self.verifier}\n"
        )
        self.changes = [f"{body}\n{self.sign(body)}{former.sign(body)}"]

    def restore(self, former: Ledger, kept: int) -> None:
        """Publish a restore that kept the first entries of former."""
        body = (
            f"scribe ledger keys, version 1\norigin {self.origin}\nafter 1\ncluster 1\n"
            f"reason restored\nformer {former.origin} {kept}\nkey {self.verifier}\n"
        )
        self.changes = [f"{body}\n{self.sign(body)}"]

    def serve(self, call: Call) -> Reply:
        if call.target.partition("?")[0] == "/checkpoint":
            root = b64encode(root_of(self.leaves)).decode()
            body = f"{self.origin}\n{len(self.leaves)}\n{root}\n"
            return Reply(body=f"{body}\n{self.sign(body)}".encode())
        # One document serves as key changes, as a consistency proof and as an empty list.
        fields = {"changes": self.changes, "entries": [], "from": 1, "to": 2}
        return Reply(body=json.dumps(fields | {"proof": [self.leaves[-1].hex()]}).encode())


def visit(proxy: Proxy, ledger: Ledger, key: str, folder: Path) -> str:
    """Read the ledger with a new client, and return the pinned origin."""
    proxy.handle = ledger.serve
    with scribe.Client(proxy.url, verify=key, state_file=folder / "trust") as client:
        assert not list(client.entries(from_seq=len(ledger.leaves)))
        assert client.pin
        return client.pin.origin


@pytest.mark.parametrize(
    ("seen", "kept", "kind"), [("ax", "ab", scribe.RollbackError), ("a", "xb", scribe.ForkError)]
)
def test_failover_must_keep_what_was_seen(
    proxy: Proxy, tmp_path: Path, seen: str, kept: str, kind: type[Exception]
) -> None:
    old, new = Ledger("test", seen), Ledger("test/1", kept)
    new.succeed(old)
    visit(proxy, old, old.verifier, tmp_path)
    with pytest.raises(kind):
        visit(proxy, new, old.verifier, tmp_path)


def test_restore_needs_the_new_key_and_all_entries(proxy: Proxy, tmp_path: Path) -> None:
    old, restored = Ledger("test", "ab"), Ledger("test/1", "ab")
    visit(proxy, old, old.verifier, tmp_path)
    with pytest.raises(scribe.VerificationError, match="not signed by a trusted key"):
        visit(proxy, restored, old.verifier, tmp_path)
    restored.restore(old, 2)
    with pytest.raises(scribe.InconclusiveError, match="reports that it was restored"):
        visit(proxy, restored, old.verifier, tmp_path)
    for other in (Ledger("test/2", "a"), Ledger("test/3", "ax"), Ledger("other", "ab")):
        with pytest.raises(scribe.ForkError):
            visit(proxy, other, other.verifier, tmp_path)
    assert visit(proxy, restored, restored.verifier, tmp_path) == "test/1"


@pytest.mark.parametrize("entries", ["a", "ax"])
def test_loss_of_a_restore_is_named_and_accepted(
    proxy: Proxy, tmp_path: Path, entries: str
) -> None:
    old, restored, file = Ledger("test", "ab"), Ledger("test/1", entries), tmp_path / "trust"
    visit(proxy, old, old.verifier, tmp_path)
    file.write_text(json.dumps(json.loads(file.read_bytes()) | {"audit": {"source": "old"}}))
    proxy.handle = restored.serve
    with (
        scribe.Client(proxy.url, verify=restored.verifier, state_file=file) as first,
        scribe.Client(proxy.url, verify=restored.verifier, state_file=file) as second,
    ):
        with pytest.raises(scribe.ForkError):
            first.accept_loss()
        restored.restore(old, 1)
        for client in first, second:
            with pytest.raises(
                scribe.LostTailError, match=r"restored.*entries 1 to 1.*accept_loss"
            ):
                list(client.entries(from_seq=2))
        assert first.accept_loss() == range(1, 2)
        assert not first.accept_loss()
        assert not list(second.entries(from_seq=2))
    assert "audit" not in json.loads(file.read_bytes())
    assert visit(proxy, restored, restored.verifier, tmp_path) == "test/1"


@pytest.mark.parametrize(
    ("is_archive", "kind"), [(True, scribe.InconclusiveError), (False, scribe.VerificationError)]
)
def test_only_an_archive_may_predate_the_key(
    proxy: Proxy, is_archive: bool, kind: type[Exception]
) -> None:
    earlier, later = Ledger("test", "ab"), Ledger("test", "ab")
    changes = Reply(body=json.dumps({"changes": [], "archive": is_archive}).encode())
    proxy.handle = lambda c: changes if "/key/changes" in c.target else earlier.serve(c)
    with scribe.Client(proxy.url, verify=later.verifier) as client, pytest.raises(kind):
        list(client.entries(from_seq=2))


@pytest.mark.parametrize("pinned", ["test", "test/0000000c"])
def test_loss_of_an_unlisted_restore_is_no_fork(proxy: Proxy, tmp_path: Path, pinned: str) -> None:
    old, latest = Ledger(pinned, "ab"), Ledger("test/0000000a/0000000b", "ax")
    visit(proxy, old, old.verifier, tmp_path)
    latest.restore(Ledger("test/0000000a", "ax"), 2)
    with pytest.raises(scribe.LostTailError, match="entries 0 to 1"):
        visit(proxy, latest, latest.verifier, tmp_path)


@pytest.mark.parametrize(
    ("lie", "kind"),
    [
        ("old", scribe.StaleError),
        ("future", scribe.StaleError),
        ("signer", scribe.VerificationError),
        ("root", scribe.ForkError),
        ("missing", scribe.InconclusiveError),
    ],
)
def test_signed_time(proxy: Proxy, lie: str, kind: type[Exception]) -> None:
    ledger, other = Ledger("test", "a"), Ledger("test", "x")

    def read(lie: str) -> None:
        micros = int((time.time() + {"old": -7200, "future": 600}.get(lie, 0)) * 1e6)
        root = b64encode((other if lie == "root" else ledger).leaves[0]).decode()
        body = f"scribe signed time v1\norigin test\nsize 1\nroot {root}\ntime {micros}\n"
        note = f"{body}\n{(other if lie == 'signer' else ledger).sign(body)}".encode()
        headers = {} if lie == "missing" else {"X-Scribe-Signed-Time": b64encode(note).decode()}
        proxy.handle = lambda call: Reply(200, ledger.serve(call).body, headers)
        assert not list(client.entries(from_seq=1, max_staleness=3600))

    with scribe.Client(proxy.url, verify=ledger.verifier) as client:
        read("")
        with pytest.raises(kind):
            read(lie)


def test_server_cannot_record_an_accepted_loss(proxy: Proxy, tmp_path: Path) -> None:
    old, new = Ledger("test", "a"), Ledger("test/1", "ab")
    new.succeed(old)
    new.changes[0] += "— accepted-loss YWNjZXB0ZWQ=\n"
    assert visit(proxy, new, old.verifier, tmp_path) == "test/1"
    assert b"accepted-loss" not in (tmp_path / "trust").read_bytes()
