"""Lists that start after a cursor, and whose results have cursors."""

from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import replace
from datetime import datetime

from ._consistency import Consistency
from ._cursor import (
    INVALID,
    PAGE,
    ROW,
    Continuation,
    Cursor,
    Terms,
    Trail,
    decode_cursor,
    following,
)
from ._encoding import AsOf, KeyRange, seq_after
from ._indexes import OnCoverage
from ._proofs.binary import Search
from ._reads import Entries, Listing, Reads, StartList
from ._results import Entry, IndexCoverage

_MIN_REPLAY_PAGE = 100


class _Pager:
    """Issues the cursors of one list. `as_of` selects its state."""

    def __init__(self, kind: str, reverse: bool, terms: Terms, as_of: AsOf, after: str | None):
        self._terms = (kind.encode(), b"reverse" if reverse else b"forward", *terms)
        self._asked = self.as_of = as_of
        self.after = None if after is None else decode_cursor(self._terms, after)
        self.size, self.anchor = 0, None
        self.continued = self.after and Continuation(self.after.anchor, self.after.size)
        if self.after:
            self.size, self.anchor = self.after.size, self.after.anchor
            if isinstance(as_of, int) and self.size > as_of + 1:
                raise ValueError(INVALID)
            self.as_of = self.size - 1

    def mark(self, entry: Entry, trail: Trail, place: bytes) -> Entry:
        """Give a new entry its cursor."""
        if self.after and isinstance(self._asked, datetime) and entry.time > self._asked:
            raise ValueError(INVALID)
        if not self.size:
            self.size = (entry.proven.as_of or 0) if entry.proven else trail.count("size")
        if not self.anchor:
            self.anchor, end = entry.position, trail.facts.get("end", "")
            with suppress(ValueError):
                self.anchor = end if seq_after(end) else self.anchor
        if self.size and self.anchor:
            cursor = Cursor(self._terms, self.size, entry.seq, self.anchor, place)
            object.__setattr__(entry, "_cursor", cursor)
        return entry


async def _follow(entries: Entries, trail: Trail) -> Entries:
    async with aclosing(entries):
        while True:
            with following(trail):
                entry = await anext(entries, None)
            if not entry:
                return
            yield entry


def list_history(
    reads: Reads, key: bytes, as_of: AsOf, listing: Listing, reverse: bool, after: str | None
) -> StartList:
    pager = _Pager("history", reverse, (key,), as_of, after)
    last, trail = pager.after.seq if pager.after else -1, Trail(pager.continued)

    def end_at(newest: Entry) -> None:
        if not pager.size:  # The state of a history ends with its newest version.
            pager.size, pager.anchor = newest.seq + 1, newest.position

    def require_newest(newest: Entry) -> None:
        end_at(newest)
        # A node that lags, or has lost the newest version, must not serve the remaining requests.
        trail.required = pager.anchor

    async def read(consistency: Consistency) -> Entries:
        if reverse:
            versions = reads.oldest_first(
                key, last + 1, pager.as_of, listing, consistency, require_newest
            )
        elif last == 0:
            return
        else:
            at = last - 1 if last > 0 else pager.as_of
            versions = reads.history(key, at, listing, consistency)
        async with aclosing(_follow(versions, trail)) as entries:
            async for entry in entries:
                end_at(entry)
                yield pager.mark(entry, trail, b"")

    return read


def list_range(
    reads: Reads, keys: KeyRange, as_of: AsOf, listing: Listing, reverse: bool, after: str | None
) -> StartList:
    pager = _Pager("range", reverse, (keys.start, keys.end), as_of, after)
    trail = Trail(pager.continued)
    if pager.after:
        if not (last := pager.after.place) or last not in keys:
            raise ValueError(INVALID)
        keys = KeyRange(keys.start, last) if reverse else KeyRange(last + b"\x00", keys.end)

    async def read(consistency: Consistency) -> Entries:
        listed = reads.range(keys, pager.as_of, listing, consistency, reverse=reverse)
        async with aclosing(_follow(listed, trail)) as entries:
            async for entry in entries:
                yield pager.mark(entry, trail, entry.key_bytes)

    return read


def list_query(
    reads: Reads,
    search: Search,
    as_of: AsOf,
    listing: Listing,
    reverse: bool,
    after: str | None,
    on_coverage: Callable[[IndexCoverage], object],
) -> StartList:
    terms = tuple(text.encode() for text in (search.index, search.from_, search.to, *search.eq))
    pager = _Pager("versions" if search.history else "query", reverse, terms, as_of, after)
    place = pager.after.place if pager.after else b""
    restart = place[1:] if place.startswith(PAGE if type(reads) is Reads else ROW) else b""
    if pager.after:  # The list first repeats some results.
        least = _MIN_REPLAY_PAGE if restart else listing.page_size
        listing = replace(listing, limit=max(listing.limit or listing.page_size, least))

    def start(trail: Trail, options: Listing, consistency: Consistency) -> Entries:
        def report(coverage: IndexCoverage) -> None:
            if coverage.uncovered and (erased := trail.count("erased")):
                coverage = replace(coverage, erased=erased)
                if type(reads) is Reads:  # A verifying client needs a signature for this claim.
                    coverage = replace(coverage, only_erased="only_erased" in trail.facts)
            with following(None):
                on_coverage(coverage)

        reports: OnCoverage = None if trail.restart else report
        return _follow(
            reads.query(search, pager.as_of, options, reverse, reports, consistency), trail
        )

    async def read(consistency: Consistency) -> Entries:
        skipping, trail = pager.after, Trail(pager.continued, restart)
        if restart:  # Only the first page counts the uncovered documents.
            first_trail = Trail(pager.continued)
            async with aclosing(
                start(first_trail, Listing(keys_only=True, limit=1), consistency)
            ) as first:
                await anext(first, None)
            trail.index = first_trail.index
        async with aclosing(start(trail, listing, consistency)) as entries:
            async for entry in entries:
                if not skipping:
                    yield pager.mark(entry, trail, trail.place)
                elif entry.seq == skipping.seq:
                    skipping = None
        if skipping:
            raise ValueError(INVALID)

    return read
