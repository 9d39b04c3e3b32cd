"""Fetches proofs, and makes them current: they cover the pin and the client's own writes."""

from bisect import bisect_right
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from itertools import accumulate
from typing import NamedTuple, TypeVar

from ._access import Access
from ._answers import Answers
from ._consistency import current_stale_read
from ._encoding import AsOf, KeyRange
from ._errors import (
    ProofDeniedError,
    ServerError,
    StaleError,
    UnprovableError,
    UnsignedError,
    require,
)
from ._own_writes import OwnWrites, lost_receipt
from ._proofs.answer import SignedAnswer
from ._proofs.binary import Question
from ._proofs.chain import Page
from ._proofs.inclusion import check_inclusion, check_requested
from ._proofs.ranges import RangePage, check_range, select_newest
from ._proofs.record import Record
from ._proofs.stateproof import Opened, ShownEntries, ShownState
from ._proofs.versions import HistoryPage, LatestPage, check_history, check_latest
from ._reads import Listing, Reads, take
from ._records import MAX_RUN, Records, is_recent
from ._results import Checkpoint, Proven
from ._retired import repeat_if_retired
from ._state_prover import StateProver
from ._subjects import Subjects
from ._transport import Transport
from ._trust import Trust, link_sizes
from ._wire import Params, as_of_param

P = TypeVar("P", bound=Page)

_MAX_KEYS = 1000  # of one state proof
_MAX_BYTES_OF_KEYS = 1 << 20


class Selected(NamedTuple):
    """Proven versions. `state` has some of their values, unless a JSON proof has selected them."""

    records: list[Record]
    proven: Proven
    state: ShownEntries | None = None


class Newest(NamedTuple):
    """A key's newest version, which may be a tombstone. Only a small value comes with it."""

    record: Record | None
    opened: Opened | None
    proven: Proven


Pages = AsyncGenerator[Selected, None]


class Prover:
    def __init__(
        self, transport: Transport, trust: Trust, max_age: float | None, consent: bool
    ) -> None:
        self.trust = trust
        self.own = OwnWrites(trust)
        self.records = Records(trust)
        self.states = StateProver(trust)
        self.subjects = Subjects(transport, trust)
        self.access = Access(trust, transport.credentials)
        self.answers = Answers(trust, self.own, self.access, max_age, consent)
        self.reads = Reads(transport)
        self.max_age = max_age

    @repeat_if_retired
    async def prove_included(self, key: bytes, seq: int) -> tuple[Record, Proven]:
        record, checkpoint = check_inclusion(await self.trust.fetch("/verify/", key, {"seq": seq}))
        check_requested(record, key, seq)
        await self.trust.accept(checkpoint)
        self.records.remember(record)
        return record, Proven("inclusion", checkpoint)

    async def prove_keys(
        self, keys: list[bytes], as_of: AsOf, *, values: bool = False, whole: bool = False
    ) -> tuple[list[Newest], ShownEntries] | None:
        """Prove keys in one state, which includes all committed entries if whole is set.

        Return None if there are only JSON proofs.
        """
        own_seqs, end = [self.own.last_seq_of(key) for key in keys], _size_at(as_of)
        whole = whole and not current_stale_read() and not (end and end <= self.trust.size)
        found: list[Newest] = []
        first, until = None, as_of
        while True:
            wanted = _take_keys(keys[len(found) : len(found) + _MAX_KEYS])
            question = Question(until, wanted, values=values, whole_ledger=whole)
            if not (result := await self.prove_state(question)):
                return None
            state, proven, shown = result
            first = first or shown
            require(shown.size == first.size, "the proof covers too few entries")
            for key in wanted if shown.size else keys:
                record = state.find_newest(key)
                _check_not_lost(own_seqs[len(found)], record, as_of)
                found.append(Newest(record, record and shown.open(record), proven))
            if len(found) == len(keys):
                return found, first
            until, whole = shown.size - 1, False

    async def prove_version(
        self, key: bytes, as_of: AsOf = None, *, with_value: bool = False
    ) -> Newest:
        """Prove the version that is newest, or was at a seq or time."""
        if found := await self.prove_keys([key], as_of, values=with_value):
            return found[0][0]
        if as_of is None:
            return await self._prove_latest(key, with_value)
        pages = self.prove_versions(key, as_of, 1)
        records, proven, _ = await anext(pages)
        await pages.aclose()
        return Newest(next(iter(records), None), None, proven)

    async def _prove_latest(self, key: bytes, with_value: bool) -> Newest:
        @repeat_if_retired
        async def fetch(at_least: int) -> LatestPage:
            since = self.trust.size
            params: Params = {"as_of": at_least or None, "since": since or None, "tail": True}
            body = await self.trust.fetch("/v1/proof/latest/", key, params | {"value": with_value})
            page = check_latest(body, key)
            paths = link_sizes(since, page.checkpoint, page.consistency or [])
            await self.trust.accept(page.checkpoint, paths)
            if page.last:
                self.records.remember(page.last)
            return page

        own_seq = self.own.last_seq_of(key)
        page, later, proven = await self.cover(fetch, None)
        versions = [record for record in later if record.is_version_of(key)]
        newest = next(reversed(page.records + versions), None)
        _check_not_lost(own_seq, newest, None)
        if versions or page.value is None:
            return Newest(newest, None, proven)
        return Newest(newest, (page.value, page.subject), proven)

    async def prove_versions(
        self, key: bytes, as_of: AsOf, page_size: int, *, values: bool = False
    ) -> Pages:
        """Yield the versions up to as_of, newest first. The only page is empty if there is none."""

        @repeat_if_retired
        async def fetch(at_least: int, until: AsOf = as_of) -> HistoryPage:
            params = as_of_param(until) | {"as_of": at_least or None, "limit": page_size}
            body = await self.trust.fetch("/v1/proof/history/", key, params)
            page = check_history(body, key, until)
            await self.trust.accept(page.checkpoint)
            return page

        async def fetch_state(until: AsOf) -> tuple[Selected, int] | None:
            """Also return the number of entries that may have older versions."""
            question = Question(until, history=key, limit=page_size, values=values)
            if not (found := await self.prove_state(question)):
                return None
            records, is_all = found[0].find_versions(key)
            return Selected(records, *found[1:]), 0 if is_all else records[-1].seq

        own_seq, end, is_first = self.own.last_seq_of(key), _size_at(as_of), True
        if found := await fetch_state(as_of):
            (records, proven, state), rest = found
        else:
            page, later, proven = await self.cover(fetch, end)
            records = [r for r in reversed(later) if r.is_version_of(key)] + page.records
            rest, state = min(page.from_seq, end or page.from_seq), None
        while True:
            records = [record for record in records if record.is_within(as_of)]
            if records or (is_first and rest == 0):
                if is_first:
                    _check_not_lost(own_seq, next(iter(records), None), as_of)
                is_first = False
                yield Selected(records, proven, state)
            if rest == 0:
                return
            if state and (found := await fetch_state(rest - 1)):
                require(found[0].proven.as_of == rest, "the proof covers too few entries")
                (records, _, state), rest = found
                continue
            page = await fetch(rest, rest - 1)
            require(page.as_of >= rest, "the proof covers too few entries")
            if page.from_seq >= rest:
                raise UnprovableError(f"the server proves no versions before entry {rest}")
            records, rest, state = page.records, page.from_seq, None

    async def prove_range(self, keys: KeyRange, as_of: int | None, page_size: int) -> Pages:
        """Yield the newest version of each key in key order, including tombstones, from JSON."""
        params: Params = {"start": keys.start, "end": keys.end, "as_of_seq": as_of}
        params |= {"limit": page_size, "compact": True}

        @repeat_if_retired
        async def fetch(at_least: int, after: RangePage | None = None) -> RangePage:
            more: Params = {"cursor": after.cursor} if after else {"as_of": at_least or None}
            body = await self.trust.fetch("/v1/proof/range", params=params | more)
            rest = KeyRange(after.keys.end, keys.end) if after else keys
            page = check_range(body, rest, at_least, at_least if after else _size_at(as_of))
            await self.trust.accept(page.checkpoint)
            return page

        page, later, proven = await self.cover(fetch, _size_at(as_of))
        while True:
            yield Selected(select_newest(page.records + later, page.keys), proven)
            if page.cursor is None:
                return
            page = await fetch(page.as_of, page)

    async def prove_size(self, as_of: AsOf) -> tuple[int, Checkpoint]:
        """Return the number of entries that as_of selects, and a checkpoint that covers them."""
        end, pin = _size_at(as_of), self.trust.pin
        if end and pin and end <= pin.size:
            return end, pin
        if answer := await self.answers.ask(Question(as_of, whole_ledger=True)):
            return answer.shown.size, answer.shown.checkpoint
        pin = await self.own.fetch_current()
        size = min(pin.size, end or pin.size)
        if isinstance(as_of, datetime):
            size = await self.records.count_until(pin, as_of)
        if size == pin.size:
            await self._check_age(pin, size)
        return size, pin

    async def _check_age(self, under: Checkpoint, size: int) -> None:
        """Check that one of the first size entries is within max_age."""
        if (max_age := self.max_age) is None or self.records.knows_recent(size, max_age):
            return
        if size and await self._has_recent_entry(under, size, max_age):
            return
        raise StaleError(
            f"the response may be older than {max_age:g} s: the checkpoint of {under.size} entries "
            "has no recent entry; if the ledger is idle, write to it regularly or raise max_age"
        )

    async def _has_recent_entry(self, under: Checkpoint, size: int, max_age: float) -> bool:
        if not (await self.access.prove()).prefixes:
            [last] = await self.records.read(under, size - 1, size)
            return is_recent(last.micros, max_age)
        since = datetime.now(timezone.utc) - timedelta(seconds=max_age)
        entries = self.reads.entries(b"", 0, None, page := Listing(from_time=since, keys_only=True))
        if not (recent := [e async for e in take(entries, page.page_size) if e.seq < size]):
            return False
        record, _ = await self.prove_included(recent[-1].key_bytes, recent[-1].seq)
        return is_recent(record.micros, max_age)

    async def prove_state(
        self, question: Question
    ) -> tuple[ShownState | SignedAnswer, Proven, ShownEntries] | None:
        """Decide a question in a state that covers the pin and the client's writes, up to as_of.

        Return None if there are only JSON proofs.
        """
        if answer := await self.answers.ask(question):
            return answer, answer.proven, answer.shown
        if question.time or await self.answers.are_used():
            return None
        pinned, known, end = self.trust.size, self.own.known_size, question.size
        had_pin, at_least = self.trust.pin is not None, min(known, end or known)
        try:
            state = await self.states.fetch(question, at_least)
        except UnsignedError:
            if had_pin:
                raise
            await self.trust.fetch_current()  # as in cover
            return await self.prove_state(question)
        if not state:  # After a 403, the access key may turn out to have prefixes.
            answer = await self.answers.ask(question)
            return (answer, answer.proven, answer.shown) if answer else None
        under = state.checkpoint
        require(under.size >= at_least, "the proof covers too few entries")
        is_requested = state.size == question.size_under(under)
        require(is_requested, "the proof is for another state than requested")
        self.access.least_seq = pinned
        if state.size != end:  # Otherwise later entries cannot change the result.
            if state.tail:
                self.records.remember(state.tail[-1])
            await self._check_age(under, state.size)
        return state, Proven("current", under, state.size), state

    async def cover(
        self,
        fetch: Callable[[int], Awaitable[P]],
        end: int | None,
        changes: Callable[[Record, P], bool] | None = None,
    ) -> tuple[P, list[Record], Proven]:
        """Fetch a proof, and the entries after it up to its checkpoint and the pin, or up to end.

        The server chooses where the sorted trees end, and could hide a version after that point.
        Having those entries sorted instead would make an idle ledger grow with every read.

        A caller that cannot apply later entries passes `changes`. All known entries are then read,
        also after end, and the proof is requested again if one of them changes it.
        """
        had_pin = self.trust.pin is not None
        pinned, known = self.trust.size, self.own.known_size
        reach = None if changes else end
        at_least = min(known, reach or known) if known > pinned else 0
        try:
            page = await fetch(at_least)
        except UnsignedError:
            if had_pin:
                raise
            await self.trust.fetch_current()  # A new ledger may not have signed anything yet.
            return await self.cover(fetch, end, changes)
        except ServerError as error:
            if error.code != "bad_request" or not at_least:
                raise
            if (await self.trust.fetch_current()).size >= at_least:
                raise
            if self.own.known_size >= known:
                raise lost_receipt(known) from error
            return await self.cover(fetch, end, changes)  # A failover has voided the receipts.
        require(page.as_of >= at_least, "the proof does not cover this client's writes")
        under, later = page.checkpoint, []
        pin = self.trust.pin or under
        target = min(max(pinned, under.size), pin.size, reach or pin.size)
        if 0 < target - page.as_of <= MAX_RUN and not (await self.access.prove()).prefixes:
            with suppress(ProofDeniedError):
                held = self.states.view.get().view.find_records(page.as_of, target)
                later, under = held or await self.records.read(pin, page.as_of, target), pin
                self.records.remember(later[-1])
        if changes and any(changes(record, page) for record in later):
            later = []
        if page.as_of + len(later) < target:
            page = await fetch(target)
            require(page.as_of >= target, "the proof does not reach the newest known checkpoint")
            under = page.checkpoint
        size = page.as_of + len(later)
        if end and size >= end:  # Later entries cannot change the result, so it has no age.
            return page, later, Proven("current", under, end)
        await self._check_age(under, size)
        return page, later, Proven("current", under, size)


def _check_not_lost(own_seq: int | None, selected: Record | None, as_of: AsOf) -> None:
    """Check that a read does not precede the client's own write, whose receipt was then forged."""
    if own_seq is not None and (as_of is None or (isinstance(as_of, int) and as_of >= own_seq)):
        require(selected and selected.seq >= own_seq, "the response omits this client's write")


def _take_keys(keys: list[bytes]) -> list[bytes]:
    """Return the first keys, as many as fit a request."""
    return keys[: bisect_right(list(accumulate(map(len, keys))), _MAX_BYTES_OF_KEYS)]


def _size_at(as_of: AsOf) -> int | None:
    return as_of + 1 if isinstance(as_of, int) else None
