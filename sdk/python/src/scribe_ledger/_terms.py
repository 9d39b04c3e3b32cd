"""The terms of an account: see "Terms" in docs/reference/format/accounts.md."""

import re
from dataclasses import dataclass, field
from typing import Literal, cast

from ._lazy import public
from ._operations import BALANCE_TYPE, INT128
from ._results import Entry, Proven
from ._serializable import Serializable

type Bound = int | Literal["none"]
type State = Literal["open", "frozen", "closed"]

_BOUND = "none|0|-?[1-9][0-9]{0,38}"
_WITH_TERMS = re.compile(
    rf"{BALANCE_TYPE}(?:;request=[^;]*)?"
    rf"(?:;min=({_BOUND}))?(?:;max=({_BOUND}))?(?:;state=(frozen|closed))?"
)


@public
@dataclass(frozen=True, slots=True)
class Terms(Serializable):
    """An account's own bounds and its state.

    A bound is None if that of the book applies, and "none" if the account has no bound at all.
    """

    min: Bound | None = None
    max: Bound | None = None
    state: State = "open"


@public
@dataclass(frozen=True, slots=True)
class TermsResult(Serializable):
    """An account after the change of its terms in the entry `seq`."""

    balance: int
    terms: Terms
    seq: int
    proven: Proven | None = field(default=None, repr=False)


@public
def parse_account_terms(entry: Entry) -> Terms:
    """Return the terms of an account's version. They are proven if the entry is."""
    return Terms() if entry.subject_id else parse_terms(entry.content_type)


def parse_terms(content_type: str) -> Terms:
    """Return the terms that end a content type. Other parameters are no terms."""
    match = _WITH_TERMS.fullmatch(content_type)
    if not match:
        return Terms()

    try:
        return Terms(parse_bound(match[1]), parse_bound(match[2]), cast(State, match[3] or "open"))
    except ValueError:
        return Terms()


def parse_bound(text: str | None) -> Bound | None:
    if text is None:
        return None
    if text == "none":
        return "none"
    if not re.fullmatch(_BOUND, text) or int(text) not in INT128:
        raise ValueError("a bound is not a 128-bit integer in its shortest form")
    return int(text)
