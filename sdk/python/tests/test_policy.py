"""The syntax and the quorums of witness policies."""

from base64 import b64encode
from hashlib import sha256

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from scribe_ledger import Checkpoint, UnwitnessedError, check_policy

BODY = f"test\n1\n{b64encode(bytes(32)).decode()}\n"


class Witness:
    def __init__(self, name: str) -> None:
        self._name, self._key = name, Ed25519PrivateKey.generate()
        public = b"\x04" + self._key.public_key().public_bytes_raw()
        self._id = sha256(name.encode() + b"\n" + public).digest()[:4]
        self.verifier = f"{name}+{self._id.hex()}+{b64encode(public).decode()}"

    def cosign(self, body: str = BODY) -> str:
        signature = self._key.sign(f"cosignature/v1\ntime 1\n{body}".encode())
        return (
            f"— {self._name} {b64encode(self._id + (1).to_bytes(8, 'big') + signature).decode()}\n"
        )


A, B, C = map(Witness, "abc")
WITNESSES = f"# Keys\nwitness a {A.verifier}\nwitness b {B.verifier}\nwitness c {C.verifier} url\n"


def check(rules: str, signatures: str = "") -> None:
    check_policy(Checkpoint("test", 1, bytes(32), f"{BODY}\n{signatures}"), WITNESSES + rules)


def test_quorum() -> None:
    rules = "group either any a b\ngroup both 2 either c\nquorum both"
    a, b, c = A.cosign(), B.cosign(), C.cosign()
    check("quorum none")
    check(rules, b + c)
    for signatures in ("", a + b, c + c, a + c + B.cosign("another checkpoint\n")):
        with pytest.raises(UnwitnessedError):
            check(rules, signatures)


def test_invalid_policy() -> None:
    for rules, message in {
        "": "no quorum line",
        "quorum d": "line 5: no earlier line",
        "quorum a\nquorum none": "already defined",
        "group none any a": "already defined",
        "group g 0 a": "threshold",
        "group g 2 a a": "already a group member",
        f"witness d {A.verifier}": "same public key",
        "policy.txt": "pathlib.Path",
    }.items():
        with pytest.raises(ValueError, match=message):
            check(rules)
