"""Checks the reason of a decline: see "What a client proves" in docs/reference/format/transfer.md.

This module performs no I/O.
"""

from collections.abc import Sequence

from ._operations import INT128
from ._results import DeclineReason
from ._terms import Terms
from ._transfer_parser import RecordedAdd


def is_explained(
    reason: DeclineReason, adds: Sequence[RecordedAdd], opening: int | None, terms: Terms
) -> bool:
    """Report whether one of a record's adds fails for its reason.

    opening and terms are those of the reason's key before the record. Without a live version,
    opening is None.
    """
    own = [add for add in adds if add.key == reason.key]
    if reason.code == "key_not_found":
        return opening is None and any(add.if_exists for add in own)

    balance = opening or 0
    for add in own:
        if balance == reason.balance and _fails(add, balance + add.amount, terms, reason):
            return True
        balance += add.amount
    return False


def list_likely_openings(reason: DeclineReason, adds: Sequence[RecordedAdd]) -> list[int]:
    """Return the opening balances from which one of the adds would start at the reason's."""
    openings, opening = [], reason.balance or 0
    for add in adds:
        if add.key == reason.key:
            openings.append(opening)
            opening -= add.amount
    return openings


def _fails(add: RecordedAdd, after: int, terms: Terms, reason: DeclineReason) -> bool:
    match reason.code:
        case "account_closed":
            return terms.state == "closed" and add.amount != 0
        case "account_frozen":
            return terms.state == "frozen" and add.amount < 0 and not add.force
        case "integer_overflow":
            return after not in INT128
        case _:
            return _breaks_bound(add, after, terms, reason)


def _breaks_bound(add: RecordedAdd, after: int, terms: Terms, reason: DeclineReason) -> bool:
    bound = reason.bound
    if bound is None:
        return False
    if reason.source == "request":
        return (add.min == bound and after < bound) or (add.max == bound and after > bound)

    if add.amount < 0 and not add.force:
        own, is_broken = terms.min, after < bound
    elif add.amount > 0:
        own, is_broken = terms.max, after > bound
    else:
        return False

    if reason.source == "terms":
        return is_broken and own == bound
    # A bound of the rules applies only where the terms have none. The audit checks its value.
    return is_broken and reason.source == "rules" and own is None
