"""Proves the old parts of a history without reading the later versions.

History proofs run newest first. The client therefore takes the seq at which a page ends from the
server's unproven list, and proves backward from that hint until it meets the preceding page. A
false or missing hint makes a page shorter or longer, but cannot hide a version.
"""

from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import replace
from datetime import datetime

from ._consistency import Consistency
from ._encoding import AsOf
from ._errors import InconclusiveError, ScribeError
from ._filter import without_filter
from ._reads import Entries, Listing, Reads
from ._results import Entry


async def skip_later_versions(
    reads: Reads, key: bytes, as_of: AsOf, listing: Listing, consistency: Consistency
) -> tuple[AsOf, Listing]:
    """Return the start and the options of the unfiltered history that listing needs.

    It starts with a version that was provably written at or after to_time, if the server names one.
    Times never decrease, so no later version is in the period.
    """
    unfiltered, size = without_filter(listing), _unfiltered_page_size(listing)
    if not listing.to_time:
        return as_of, replace(unfiltered, page_size=size)
    later = Listing(from_time=listing.to_time, keys_only=True, limit=1)
    try:
        hint = await _suggest_last_seq(reads, key, 0, as_of, later, consistency)
    except ScribeError:  # No read needs a hint.
        return as_of, unfiltered
    if hint is not None:
        first = await reads.read_newest(key, hint, Listing(), consistency)
        if first and first.time >= listing.to_time and _is_within(first, as_of):
            as_of = first.seq
    return as_of, replace(unfiltered, page_size=size + 1)


def with_skipped_versions(entry: Entry, as_of: AsOf) -> Entry:
    """Extend what is proven about a period to the later entries, up to as_of if that is a seq.

    They were not read, but their times are proven to be after the period.
    """
    proven = entry.proven
    if not proven or proven.guarantee != "current":
        return entry
    size = proven.checkpoint.size
    if isinstance(as_of, int):
        size = min(size, as_of + 1)
    return replace(entry, proven=replace(proven, as_of=size))


async def prove_oldest_first(
    reads: Reads,
    key: bytes,
    from_seq: int,
    as_of: AsOf,
    listing: Listing,
    consistency: Consistency,
    on_newest: Callable[[Entry], None],
) -> Entries:
    """Like `Reads.oldest_first`, but leave the filter expression to the caller."""
    if not (newest := await reads.read_newest(key, as_of, listing, consistency)):
        return
    on_newest(newest)
    # The pages have no gaps, so together they take as many entries into account as the first proof.
    proven = newest.proven
    while from_seq <= newest.seq:
        for entry in await _prove_page(reads, key, from_seq, newest.seq, listing, consistency):
            if proven and entry.proven and entry.proven.signed:
                proven = replace(proven, signed=True)
            from_seq = entry.seq + 1
            yield replace(entry, proven=proven)


async def _prove_page(
    reads: Reads,
    key: bytes,
    from_seq: int,
    newest_seq: int,
    listing: Listing,
    consistency: Consistency,
) -> list[Entry]:
    """Return the next versions, of which there is at least one."""
    rest = replace(without_filter(listing), from_time=listing.from_time, limit=None)
    size, hint = _unfiltered_page_size(listing), None
    with suppress(ScribeError):  # No read needs a hint.
        hints = replace(rest, keys_only=True, limit=size)
        hint = await _suggest_last_seq(reads, key, from_seq, newest_seq, hints, consistency)
    if hint is not None:
        # The preceding version shows that the page is complete.
        hinted = replace(rest, page_size=size + 1)
        if page := await reads.read_backward(key, from_seq, hint, hinted, consistency):
            return page
    if page := await reads.read_backward(key, from_seq, newest_seq, rest, consistency):
        return page
    raise InconclusiveError(f"the server no longer shows version {newest_seq}; repeat the list")


async def _suggest_last_seq(
    reads: Reads, key: bytes, from_seq: int, as_of: AsOf, page: Listing, consistency: Consistency
) -> int | None:
    """Return the unproven seq of the last version of a page, unless it is beyond as_of."""
    last, count = None, 0
    async with aclosing(reads.list_ascending(key, from_seq, as_of, page, consistency)) as entries:
        while count < page.first_page_size and (entry := await anext(entries, None)):
            last, count = entry, count + 1
    return last.seq if last and _is_within(last, as_of) else None


def _unfiltered_page_size(listing: Listing) -> int:
    """The limit counts matches, so it does not bound the versions that an expression must see."""
    return listing.page_size if listing.filter else listing.first_page_size


def _is_within(entry: Entry, as_of: AsOf) -> bool:
    if isinstance(as_of, datetime):
        return entry.time <= as_of
    return as_of is None or entry.seq <= as_of
