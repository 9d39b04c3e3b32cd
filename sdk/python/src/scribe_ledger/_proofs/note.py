"""Verifier keys, C2SP signed notes and checkpoints."""

import re
from base64 import b64decode
from collections.abc import Iterable
from functools import lru_cache
from hashlib import sha256
from typing import NamedTuple

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from .._errors import UnsignedError, VerificationError, require
from .._results import Checkpoint
from .document import decode_base64

MAX_NOTE_BYTES = 256 << 10
_MAX_SIGNATURES = 100

_NAME = r"[^\s+\x00-\x1f\x7f\ud800-\udfff]+"
_VERIFIER = re.compile(rf"({_NAME})\+([0-9a-fA-F]{{8}})\+([A-Za-z0-9+/]{{44}})")
_SIGNATURE = re.compile(rf"— ({_NAME}) (\S+)")
_CHECKPOINT = re.compile(
    r"([^\x00-\x1f\x7f\ud800-\udfff]+)\n(0|[1-9][0-9]{0,19})\n(\S+)\n(?:\n(.+))?", re.DOTALL
)


class Signer(NamedTuple):
    name: str
    key_id: bytes


class Verifier(NamedTuple):
    text: str
    signer: Signer
    public_key: bytes

    @property
    def origin(self) -> str:
        return self.signer.name


def parse_verifier(text: str, key_type: int = 1) -> Verifier:
    """Parse a verifier key. The error does not quote the text, which could be a private key."""
    if match := _VERIFIER.fullmatch(text):
        origin, key_id, key = match[1], bytes.fromhex(match[2]), b64decode(match[3])
        if key[0] == key_type and sha256(origin.encode() + b"\n" + key).digest()[:4] == key_id:
            return Verifier(text, Signer(origin, key_id), key[1:])
    raise ValueError(
        "invalid verifier key: expected origin+hash+base64, "
        "as printed by scribe checkpoint --verifier-key"
    )


@lru_cache(maxsize=64)
def parse_checkpoint(note: str) -> Checkpoint:
    """Parse a checkpoint, which may be unsigned, without checking its signatures."""
    match = _CHECKPOINT.fullmatch(note) if len(note) <= MAX_NOTE_BYTES else None
    if not match:
        raise VerificationError("invalid proof: the checkpoint is malformed")
    size, root = int(match[2]), decode_base64(match[3])
    require(size < 1 << 64, "the size of the checkpoint exceeds 64 bits")
    require(len(root) == 32, "the root of the checkpoint is not a hash")
    parse_signatures(note)
    return Checkpoint(match[1], size, root, note)


@lru_cache(maxsize=64)
def parse_signatures(note: str) -> tuple[tuple[Signer, bytes], ...]:
    *lines, rest = note.partition("\n\n")[2].split("\n")
    require(not rest, "a signature line is not terminated")
    require(len(lines) <= _MAX_SIGNATURES, "the note has too many signatures")
    signatures = []
    for line in lines:
        if not (match := _SIGNATURE.fullmatch(line)):
            raise VerificationError("invalid proof: a signature line is malformed")
        data = decode_base64(match[2])
        require(len(data) > 4, "a signature is truncated")
        signatures.append((Signer(match[1], data[:4]), data[4:]))
    return tuple(signatures)


def signers_of(note: str) -> set[Signer]:
    """Return the keys that claim to have signed a note."""
    return {signer for signer, _ in parse_signatures(note)}


@lru_cache(maxsize=64)
def is_signed_by(note: str, verifier: Verifier) -> bool:
    """Report whether the note has signatures in the key's name, all of which are valid."""
    key = _load_public_key(verifier.public_key)
    body = note.partition("\n\n")[0].encode() + b"\n"
    signatures = [data for signer, data in parse_signatures(note) if signer == verifier.signer]
    try:
        for signature in signatures:
            key.verify(signature, body)
    except InvalidSignature:
        return False
    return bool(signatures)


@lru_cache(maxsize=16)
def _load_public_key(data: bytes) -> Ed25519PublicKey:
    return Ed25519PublicKey.from_public_bytes(data)


def check_signature(checkpoint: Checkpoint, verifiers: Iterable[Verifier]) -> list[Verifier]:
    """Return the keys of the checkpoint's origin that signed it: at least one, none invalidly."""
    signers = signers_of(checkpoint.note)
    if not signers:
        raise UnsignedError(f"the checkpoint of {checkpoint.size} entries is unsigned")
    trusted = [v for v in verifiers if v.origin == checkpoint.origin and v.signer in signers]
    if not trusted:
        raise VerificationError(
            f"the checkpoint of {checkpoint.size} entries of {checkpoint.origin!r:.300} is not "
            "signed by a trusted key; if the ledger was replaced or restored, or its signing key "
            "was lost, ask its operator for the current verifier key"
        )
    for verifier in trusted:
        require(is_signed_by(checkpoint.note, verifier), "the checkpoint's signature is invalid")
    return trusted
