"""Reads of a verifying client. Proofs select the versions, and the server supplies their values.

Each read describes itself to `ProofDriver.obtain`, which calls the read's `attempt` with the proof
that `choose_proof` selects.
"""

from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import replace
from datetime import datetime

from ._access import excusing_replacement
from ._consistency import LINEARIZABLE, Consistency
from ._cursor import Continuation
from ._encoding import AsOf, KeyRange, seq_after
from ._errors import InconclusiveError, ScribeError, ServerError, UnprovableError, require
from ._inclusion_prover import InclusionProver
from ._key_prover import KeyProver
from ._proof_choice import Choice, ReadPoint, point_of
from ._proof_driver import Declined, ProofDriver
from ._proofs.binary import Question, Search
from ._proofs.record import PUT, Record, format_position
from ._proven_changes import ProvenChanges
from ._proven_ranges import ProvenRanges
from ._reads import Entries, Listing, Reads, Snapshot
from ._results import Entry, check_readable
from ._selected import Newest
from ._size_prover import SizeProver
from ._streams import Spool
from ._subjects import Subjects
from ._transport import Transport
from ._unreadable import UnreadableValues
from ._values import MISSING_KEY_CODES, check_read, join_values, read_value, to_value
from ._wire import ANY_BYTES, Params
lazy from ._filter import apply_filter, compile_selector, without_filter
lazy from ._history_hints import prove_oldest_first, skip_later_versions, with_skipped_versions
lazy from ._indexes import OnCoverage
lazy from ._proven_queries import ProvenQueries
lazy from ._watch import ErasureCallbacks, Events, watch

_LARGE_VALUE_BYTES = 32 << 10

type Many = tuple[list[Entry | None], Snapshot]


class ProvenReads(Reads):
    def __init__(
        self,
        transport: Transport,
        driver: ProofDriver,
        inclusions: InclusionProver,
        keys: KeyProver,
        sizes: SizeProver,
        ranges: ProvenRanges,
        get_queries: Callable[[], ProvenQueries],
        changes: ProvenChanges,
        subjects: Subjects,
    ) -> None:
        super().__init__(transport)
        self._driver = driver
        self._inclusions = inclusions
        self._keys = keys
        self._sizes = sizes
        self._ranges = ranges
        self._get_queries = get_queries
        self._changes = changes
        self._subjects = subjects

    async def get(
        self,
        key: bytes,
        seq: int | None,
        as_of: AsOf,
        consistency: Consistency,
        sink: Spool | None = None,
    ) -> Entry | None:
        async def attempt(choice: Choice) -> Entry | Declined | None:
            if choice.proof == "inclusion":
                assert seq is not None
                return await self._get_included(choice, key, seq, consistency, sink)
            # An exact version exists only if it is the key's newest one as of its own seq.
            until = as_of if seq is None else seq
            newest = await self._keys.attempt_version(
                choice, key, until, consistency, with_value=not sink
            )
            if isinstance(newest, Declined):
                return newest
            is_selected = newest.record and seq in (None, newest.record.seq)
            if not is_selected:
                return None
            # The proof has a small value unless that is unreadable. Others are usually readable.
            if not sink and newest.record and newest.record.size < _LARGE_VALUE_BYTES:
                [newest] = await self._mark_erased([newest], consistency)
            return await self._load_value(newest, consistency, sink)

        at: ReadPoint = point_of(as_of) if seq is None else "version"
        entry: Entry | None = await self._driver.obtain("key", at, consistency, attempt)
        check_readable(entry)
        return entry

    async def get_many(
        self,
        keys: list[bytes],
        as_of: AsOf,
        consistency: Consistency,
        snapshot: Snapshot | None = None,
    ) -> Many:
        size = snapshot.size if snapshot else None
        if size == 0 or (snapshot and not keys):
            return [None] * len(keys), snapshot or Snapshot(0, "start")
        until = size - 1 if size else as_of

        async def attempt(choice: Choice) -> Many | Declined:
            if choice.proof == "segments":
                return await self._get_each(keys, until, consistency, snapshot)
            found = await self._keys.attempt_keys(
                choice, keys, until, consistency, values=True, whole=True
            )
            if isinstance(found, Declined):
                return found
            versions, state = found
            require(size in (None, state.size), "the proof covers too few entries")
            located = snapshot or Snapshot(state.size)
            if until is None and not consistency.is_stale:  # A transaction needs the position.
                located = await self._locate(state.size, state.proof.position, consistency)
            return await self._load_values(keys, versions, state.size, consistency), located

        return await self._driver.obtain("key", point_of(until), consistency, attempt)

    def history(
        self, key: bytes, as_of: AsOf, listing: Listing, consistency: Consistency
    ) -> Entries:
        entries = self._list_versions(key, as_of, listing, consistency)
        return apply_filter(
            self._transport, self._excuse(entries), listing, consistency, order="newest first"
        )

    def oldest_first(
        self,
        key: bytes,
        from_seq: int,
        as_of: AsOf,
        listing: Listing,
        consistency: Consistency,
        on_newest: Callable[[Entry], None],
    ) -> Entries:
        entries = prove_oldest_first(self, key, from_seq, as_of, listing, consistency, on_newest)
        on_values = replace(listing, from_time=None, to_time=None)
        return apply_filter(self._transport, self._excuse(entries), on_values, consistency)

    def range(
        self,
        keys: KeyRange,
        as_of: AsOf,
        listing: Listing,
        consistency: Consistency,
        *,
        reverse: bool = False,
        position: str | None = None,  # not needed: the pin identifies the history
    ) -> Entries:
        entries = self._ranges.read(keys, as_of, without_filter(listing), reverse, consistency)
        return apply_filter(self._transport, self._excuse(entries), listing, consistency)

    def query(
        self,
        search: Search,
        as_of: AsOf,
        listing: Listing,
        reverse: bool,
        on_coverage: OnCoverage,
        consistency: Consistency,
    ) -> Entries:
        page = without_filter(listing)
        limit, values = page.first_page_size, not page.keys_only
        question = Question(as_of, search=search, limit=limit, reverse=reverse, values=values)
        entries = self._get_queries().read(question, page.needed, on_coverage, consistency)
        return apply_filter(self._transport, self._excuse(entries), listing, consistency)

    def entries(
        self,
        prefix: bytes,
        from_seq: int,
        after: str | None,
        listing: Listing,
        consistency: Consistency,
    ) -> Entries:
        page, from_time = without_filter(listing), listing.from_time
        entries = self._changes.read(prefix, from_seq, after, from_time, page, consistency)
        return apply_filter(
            self._transport, self._excuse(entries), listing, consistency, order="oldest first"
        )

    async def watch(
        self,
        prefix: bytes,
        from_seq: int | None,
        after: str | None,
        listing: Listing,
        callbacks: ErasureCallbacks,
        *,
        whole_batches: bool = False,
    ) -> Events:
        unreadable = UnreadableValues(is_endless=True)
        select = compile_selector(self._transport, listing, unreadable)
        unfiltered = without_filter(listing)
        pin = await self._sizes.prove_end(LINEARIZABLE, covers_receipts=from_seq is None)
        continued = Continuation(after or "start")
        if from_seq is None:  # A start that the server names could skip entries.
            from_seq = pin.size
            placeholder = format_position(pin.size - 1, bytes(8)) if pin.size else "start"
            continued = Continuation(placeholder, origin=pin.origin)
        feed = self._changes.open_feed(pin, prefix, from_seq, continued, unfiltered, LINEARIZABLE)
        params: Params = {"prefix": prefix, "keys_only": unfiltered.keys_only}
        params |= {"whole_batches": whole_batches}
        events = watch(self._transport, params, from_seq, after, callbacks, feed)
        async with aclosing(events), unreadable:
            async for entries in events:
                if selected := list(filter(None, map(select, entries))):
                    yield selected

    async def _excuse(self, entries: Entries) -> Entries:
        """Pass on a list that can outlast the client's access key, but not its history."""
        era = None  # of the entries so far
        with excusing_replacement(self._transport.credentials):
            async with aclosing(entries):
                try:
                    async for entry in entries:
                        if era not in (None, self._driver.era):
                            break
                        era = self._driver.era
                        yield entry
                except ScribeError:
                    if era in (None, self._driver.era):
                        raise
        if era not in (None, self._driver.era):
            raise InconclusiveError("the list may have entries that were lost since; repeat it")

    def _check_digest(self, header: str, body: bytes, sink: Spool | None) -> None:
        """Values are checked against their records instead."""

    async def _get_included(
        self, choice: Choice, key: bytes, seq: int, consistency: Consistency, sink: Spool | None
    ) -> Entry | Declined:
        read = await self.fetch_value(key, seq, None, consistency, sink)
        if not read:
            return Declined(UnprovableError(f"the server reports no version {seq} of the key"))
        record, checkpoint = await self._inclusions.prove(key, seq, consistency)
        proven = choice.to_proven(checkpoint)
        return await check_read(self._subjects, read, sink, record, proven, consistency)

    async def _get_each(
        self, keys: list[bytes], as_of: AsOf, consistency: Consistency, snapshot: Snapshot | None
    ) -> Many:
        """A segment proof has only one key, so fix the state first, and then read as of its seq."""
        if snapshot:
            size = snapshot.size
        else:
            size, _ = await self._sizes.count(as_of, consistency)
        if isinstance(as_of, datetime):
            # Without the time, this is another read, for which one proof may cover all keys.
            return await self.get_many(keys, None, consistency, Snapshot(size))
        snapshot = snapshot or await self._locate(size, "", consistency)
        if size == 0:
            return [None] * len(keys), snapshot
        return [await self._get_listed(key, size, consistency) for key in keys], snapshot

    async def _locate(self, size: int, position: str, consistency: Consistency) -> Snapshot:
        """Return the snapshot of size entries. Ask for its position unless it is given."""
        with suppress(ValueError):
            if seq_after(position) == size:
                return Snapshot(size, position)
        _, snapshot = await super().get_many([], max(size, 1) - 1, consistency)
        require(snapshot.size >= size, "the server lacks entries of its checkpoint")
        return Snapshot(size, snapshot.position if size else "start")

    async def _load_values(
        self, keys: list[bytes], versions: list[Newest], size: int, consistency: Consistency
    ) -> list[Entry | None]:
        versions = await self._mark_erased(versions, consistency)
        entries = []
        may_ask_again = True
        for i, key in enumerate(keys):
            entry = await self._get_listed(key, size, consistency, versions[i])
            entries.append(entry)
            if may_ask_again and entry and entry.erased and not versions[i].erasure:
                # The pin preceded this erasure, whose receipt has advanced it.
                may_ask_again = False
                versions = await self._mark_erased(versions, consistency)
        return entries

    async def _get_listed(
        self, key: bytes, size: int, consistency: Consistency, newest: Newest | None = None
    ) -> Entry | None:
        """Like `get`, but also return a version that is erased, or whose key is unavailable."""
        try:
            newest = newest or await self._keys.prove_version(key, size - 1, consistency)
            return await self._load_value(newest, consistency, None)
        except ServerError as error:
            if error.code not in MISSING_KEY_CODES:
                raise
            versions = self.history(key, size - 1, Listing(limit=1), consistency)
            async with aclosing(versions):
                if (entry := await anext(versions, None)) and not entry.deleted:
                    return replace(entry, content_type=entry.content_type or ANY_BYTES)
            raise

    async def _mark_erased(self, versions: list[Newest], consistency: Consistency) -> list[Newest]:
        """Set `erasure` in the versions whose absent values are provably erased."""
        absent = (v.record for v in versions if v.record and not v.opened)
        erased = await self._subjects.erasures.find_erased(absent, consistency)
        if not erased:
            return versions
        return [v._replace(erasure=erased.get(v.record.seq)) if v.record else v for v in versions]

    async def _load_value(
        self, newest: Newest, consistency: Consistency, sink: Spool | None
    ) -> Entry | None:
        record, opened, proven, erasure = newest
        if not record or record.op != PUT or record.is_system:
            return None
        if erasure:
            return to_value(record, None, proven, erasure)
        if opened and not sink:
            return to_value(record, opened[0], proven, opened[1])
        return await read_value(self._subjects, self, record, proven, consistency, sink)

    async def _list_versions(
        self, key: bytes, as_of: AsOf, listing: Listing, consistency: Consistency
    ) -> Entries:
        def list_run(run: list[Record], page: Listing) -> Entries:
            return Reads.history(self, key, run[0].seq, page, consistency)

        start, listing = await skip_later_versions(self, key, as_of, listing, consistency)
        limit, values = listing.first_page_size, not listing.keys_only
        async for page in self._keys.prove_history(key, start, limit, consistency, values=values):
            if page.records and not page.records[0].is_system:
                async for entry in join_values(
                    self._subjects, page, list_run, listing, consistency
                ):
                    yield entry if start == as_of else with_skipped_versions(entry, as_of)
