"""The arithmetic of adds, as the ledger performs it."""

import re
from binascii import a2b_base64, b2a_base64
from hashlib import sha256

from ._operations import BALANCE_TYPE, COMMITTED_PREFIX, INT128, Add, Operation, Put

MAX_BALANCE_BYTES = 64

_COMMITTED = re.compile(COMMITTED_PREFIX.encode() + rb"([\w-]{43})(?:;.*)?")  # and the terms
_UNCOMMITTED = re.compile(BALANCE_TYPE.encode() + rb"(?:;(?:min|max|state)=[\w-]+)*")
_TO_STANDARD_BASE64 = bytes.maketrans(b"-_", b"+/")
_INTEGER = re.compile(rb"[ \t\r\n]*[+-]?[0-9]+[ \t\r\n]*")


def parse_balance(value: bytes) -> int | None:
    """Return the integer in a value, which may exceed 128 bits, or None."""
    return int(value) if len(value) <= MAX_BALANCE_BYTES and _INTEGER.fullmatch(value) else None


def has_commitment(content_type: bytes) -> bool:
    """Report whether a content type is that of a balance which only an add can have written."""
    return bool(_COMMITTED.fullmatch(content_type))


def is_uncommitted(content_type: bytes) -> bool:
    """Report whether a content type is that of a balance without a commitment."""
    return bool(_UNCOMMITTED.fullmatch(content_type))


def balance_after(write: Operation) -> int | None:
    """Return the balance that a put or delete leaves."""
    return 0 if write.kind == "delete" else parse_balance(write.value)


def find_violation(add: Add, before: int | None) -> str | None:
    """Return the error code with which the ledger rejects an add to a balance, if it does."""
    if before is None:
        return "not_an_integer"
    after = before + add.amount
    if before not in INT128 or after not in INT128:
        return "integer_overflow"
    if (add.min is not None and after < add.min) or (add.max is not None and after > add.max):
        return "bound_violated"
    return None


class Sum(Put):
    """The put that an add appends, with the add's condition. See `encode_request` for request."""

    __slots__ = ("request",)

    def __init__(self, add: Operation, balance: int, request: bytes = b"") -> None:
        # The add has valid fields, and checking them again would slow down every payment.
        self.key, self.value, self.content_type = add.key, b"%d" % balance, BALANCE_TYPE
        self.subject, self.no_subject, self.is_erased = None, True, False
        self.if_seq, self.if_absent, self.if_exists = add.if_seq, add.if_absent, add.if_exists
        self.request = request

    def is_committed_by(self, content_type: bytes) -> bool:
        """Report whether a content type commits to the request of the add."""
        if not (match := _COMMITTED.fullmatch(content_type)):
            return False
        # The wrappers in base64 would take longer than the hash.
        commitment = match[1].translate(_TO_STANDARD_BASE64) + b"="
        salt = a2b_base64(commitment)[:16]
        digest = sha256(b"scribe add v1\n" + salt + self.request).digest()
        return b2a_base64(salt + digest[:16], newline=False) == commitment


def encode_request(add: Add, index: int, count: int, idempotency_key: str) -> bytes:
    """Return what the record of an add commits to, if it is entry index of a batch of count."""
    least = "" if add.min is None else add.min
    most = "" if add.max is None else add.max
    return f"{index}\n{count}\n{add.amount}\n{least}\n{most}\n{idempotency_key}".encode()
