"""Applies filters to proven lists. A server cannot prove what a filter has omitted."""

from collections.abc import Callable
from contextlib import aclosing
from dataclasses import replace
from typing import Literal

from ._consistency import Consistency
from ._errors import server_error
from ._expression import compile_filter
from ._past_times import close_time
from ._reads import Entries, Listing, Period
from ._results import Entry
from ._transport import Transport
from ._unreadable import UnreadableValues


def without_filter(listing: Listing) -> Listing:
    """Return the options of the list that the filter must see."""
    if not listing.is_filtered:
        return listing
    return Listing(
        keys_only=listing.keys_only and not listing.filter,
        page_size=listing.page_size,
        needed=Period(listing.from_time, listing.to_time),
    )


def apply_filter(
    transport: Transport,
    entries: Entries,
    listing: Listing,
    consistency: Consistency,
    order: Literal["oldest first", "newest first", None] = None,
) -> Entries:
    if not listing.is_filtered:
        return entries
    return _select(transport, entries, listing, consistency, order)


def compile_selector(
    transport: Transport, listing: Listing, unreadable: UnreadableValues
) -> Callable[[Entry], Entry | None]:
    """Return a function that applies the filter expression to an entry of the unfiltered list."""
    try:
        test, hint = compile_filter(listing.filter) if listing.filter else (None, "")
    except ValueError as error:  # The error does not depend on who evaluates the filter.
        raise server_error(f"400 bad_request: filter: {error}", 400, "bad_request") from None
    transport.report_hint(hint)

    def select(entry: Entry) -> Entry | None:
        # Nothing proves that a value whose key is missing does not match.
        if test and not entry.key_missing:
            verdict = test(entry.value or b"")
            if cause := verdict.cause:
                unreadable.add(cause, 1)
            if not verdict.is_match:
                return None
        return replace(entry, value=None, subject=None, _salt=None) if listing.keys_only else entry

    return select


async def _select(
    transport: Transport,
    entries: Entries,
    listing: Listing,
    consistency: Consistency,
    order: str | None,
) -> Entries:
    unreadable = UnreadableValues()
    select = compile_selector(transport, listing, listing.unreadable or unreadable)
    async with aclosing(entries), unreadable:
        await close_time(transport, listing.to_time, consistency)
        async for entry in entries:
            is_early = listing.from_time and entry.time < listing.from_time
            is_late = listing.to_time and entry.time >= listing.to_time
            if (is_early and order == "newest first") or (is_late and order == "oldest first"):
                return
            if not is_early and not is_late and (selected := select(entry)):
                yield selected
