"""How restores relate the origins of one ledger."""

import re
from collections.abc import Collection

_RESTORE_SUFFIXES = re.compile(r"(/[0-9a-f]{8}){1,28}$")
_SUCCESSOR = re.compile(r".+/[0-9a-f]{8}")


def is_successor(origin: str) -> bool:
    """Report whether origin has the form that a restore or a failover gives it."""
    return bool(_SUCCESSOR.fullmatch(origin))


def descends(ancestor: str, origin: str) -> bool:
    """Report whether origin is that of a ledger restored from ancestor."""
    stem = ancestor.encode()[:246].decode(errors="ignore")  # leaves space for a cluster suffix
    return origin.startswith(stem + "/")


def leads(ancestor: str, origin: str) -> bool:
    """Report whether origin is ancestor, or descends from it."""
    return ancestor == origin or descends(ancestor, origin)


def is_across_restore(origin: str, trusted: Collection[str]) -> bool:
    """Report whether origin is not among the trusted ones, but belongs to the ledger of one."""
    return origin not in trusted and any(
        descends(_RESTORE_SUFFIXES.sub("", a), b)
        for other in trusted
        for a, b in ((origin, other), (other, origin))
    )
