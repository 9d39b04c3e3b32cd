"""Encrypted values. The content type in their record is an envelope with a commitment."""

import re
import struct
from base64 import urlsafe_b64decode
from typing import NamedTuple

from .._encoding import is_subject_name
from .._errors import VerificationError, require

_PREFIX = b"scribe/encrypted-v1;"
_ENVELOPE = re.compile(_PREFIX + rb"([\w-]{120});(.*)", re.DOTALL)
_FIELDS = struct.Struct(">16sI38x32s")


class Envelope(NamedTuple):
    subject_id: str
    generation: int
    commitment: bytes
    content_type: bytes  # of the plaintext


class SubjectClaim(NamedTuple):
    """What a response says about the subject of an entry. Name and salt come with the value."""

    id: str | None = None
    name: str | None = None
    salt: bytes | None = None
    erased: bool = False
    expired: bool = False

    def open(self) -> tuple[bytes, bytes]:
        """Return the salt and the name. Unchecked, bytes could move from one to the other."""
        if not (self.salt and len(self.salt) == 32 and self.name and is_subject_name(self.name)):
            raise VerificationError("invalid proof: a subject's name or salt is missing or invalid")
        return self.salt, self.name.encode()


NO_SUBJECT = SubjectClaim()


def parse_envelope(content_type: bytes) -> Envelope | None:
    """Return the envelope in a proven record, or None if its value is not encrypted."""
    if not content_type.startswith(_PREFIX):
        return None
    if not (match := _ENVELOPE.fullmatch(content_type)):
        raise VerificationError("invalid proof: the envelope of an encrypted value is malformed")
    subject_id, generation, commitment = _FIELDS.unpack(urlsafe_b64decode(match[1]))
    require(generation > 0, "the envelope of an encrypted value has generation 0")
    return Envelope(subject_id.hex(), generation, commitment, match[2])
