"""The arithmetic of adds, as the ledger performs it."""

import re

from ._operations import INT128, Add, Operation, Put

MAX_BALANCE_BYTES = 64

_CONTENT_TYPE = "application/json;kind=balance"
_INTEGER = re.compile(rb"[ \t\r\n]*[+-]?[0-9]+[ \t\r\n]*")


def parse_balance(value: bytes) -> int | None:
    """Return the integer in a value, which may exceed 128 bits, or None."""
    return int(value) if len(value) <= MAX_BALANCE_BYTES and _INTEGER.fullmatch(value) else None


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


def to_put(add: Operation, balance: int) -> Put:
    """Return the put that an add appends, with the add's condition."""
    put = Put(add.key, str(balance), content_type=_CONTENT_TYPE, no_subject=True)
    put.if_seq, put.if_absent = add.if_seq, add.if_absent
    return put
