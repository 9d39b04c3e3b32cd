"""Witness policies, as defined by C2SP tlog-policy and tlog-cosignature."""

import re
from functools import lru_cache

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from .._encoding import FileName, decode_text, read_text
from .._errors import UnwitnessedError
from .._results import Checkpoint
from .note import Verifier, check_signature, parse_signatures, parse_verifier

_MAX_BYTES = 256 << 10
WITNESS_KEY = 4
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


class Policy:
    """The logs that are trusted, and the cosignatures that their checkpoints need."""

    def __init__(self, source: FileName) -> None:
        text = decode_text(source) if isinstance(source, str) else read_text(source, _MAX_BYTES)
        self._logs: list[Verifier] = []
        self._witnesses: dict[str, Verifier] = {}
        self._groups: dict[str, tuple[int, list[str]]] = {}  # Members precede their group.
        self._grouped: set[str] = set()
        self._quorum = ""
        for number, line in enumerate(text.split("\n"), 1):
            try:
                self._parse_line(line)
            except ValueError as error:
                raise ValueError(f"policy line {number}: {error}") from None
        if not self._quorum:
            raise ValueError('the policy has no quorum line; add "quorum NAME" or "quorum none"')

    def find_shortfall(self, checkpoint: Checkpoint) -> UnwitnessedError | None:
        """Return an error unless enough witnesses have cosigned. Raise one for an unlisted log."""
        if self._logs:
            check_signature(checkpoint, self._logs)
        unmet = f"the checkpoint of {checkpoint.size} entries does not meet the policy"
        try:
            signed = {
                n for n, key in self._witnesses.items() if find_cosigned_time(checkpoint.note, key)
            }
        except InvalidSignature:
            return UnwitnessedError(f"{unmet}: a cosignature is invalid")
        for name, (threshold, members) in self._groups.items():
            if len(signed.intersection(members)) >= threshold:
                signed.add(name)
        if self._quorum == "none" or self._quorum in signed:
            return None
        return UnwitnessedError(f"{unmet}: {self._quorum} has not cosigned it")

    def _parse_line(self, line: str) -> None:
        if _CONTROL.search(line):
            raise ValueError("it contains a control character")
        match re.findall(r"[^ \t]+", line):
            case ["log", key] | ["log", key, _]:
                self._logs.append(parse_verifier(key))
            case ["witness", name, key] | ["witness", name, key, _]:
                self._add_witness(name, key)
            case ["group", name, threshold, *members] if members:
                self._add_group(name, threshold, members)
            case ["quorum", name]:
                if self._quorum:
                    raise ValueError("the quorum is already defined")
                if name != "none":
                    self._check_defined(name)
                self._quorum = name
            case [first, *_] if not first.startswith("#"):
                raise ValueError(
                    "expected log KEY, witness NAME KEY, group NAME THRESHOLD MEMBER... or "
                    "quorum NAME; pass a file as a pathlib.Path"
                )

    def _add_witness(self, name: str, text: str) -> None:
        self._check_unused(name)
        try:
            key = parse_verifier(text, WITNESS_KEY)
        except ValueError:
            raise ValueError("expected a witness's Ed25519 key (type 4) as name+id+key") from None
        if any(other.public_key == key.public_key for other in self._witnesses.values()):
            raise ValueError("another witness has the same public key")
        self._witnesses[name] = key

    def _add_group(self, name: str, threshold: str, members: list[str]) -> None:
        self._check_unused(name)
        counts = {"any": 1, "all": len(members)} | {str(n + 1): n + 1 for n in range(len(members))}
        if threshold not in counts:
            raise ValueError(f"the threshold must be all, any or from 1 to {len(members)}")
        for member in members:
            self._check_defined(member)
            if member in self._grouped:
                raise ValueError(f"{member!r:.60} is already a group member")
            self._grouped.add(member)
        self._groups[name] = counts[threshold], members

    def _check_defined(self, name: str) -> None:
        if name not in self._witnesses and name not in self._groups:
            raise ValueError(f"no earlier line defines the witness or group {name!r:.60}")

    def _check_unused(self, name: str) -> None:
        if name == "none" or name in self._witnesses or name in self._groups:
            raise ValueError(f"the name {name!r:.60} is already defined")


@lru_cache(maxsize=256)
def find_cosigned_time(note: str, witness: Verifier) -> int:
    """Return Unix seconds, or 0. Raise InvalidSignature for an invalid signature by the key."""
    key = Ed25519PublicKey.from_public_bytes(witness.public_key)
    body, seconds = note.partition("\n\n")[0].encode(), 0
    signatures = [data for signer, data in parse_signatures(note) if signer == witness.signer]
    for data in signatures:
        if not 0 < (seconds := int.from_bytes(data[:8], "big")) <= 1 << 62:
            raise InvalidSignature
        key.verify(data[8:], b"cosignature/v1\ntime %d\n%b\n" % (seconds, body))
    return seconds
