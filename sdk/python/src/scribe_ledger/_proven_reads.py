"""Reads of a verifying client. Proofs select the versions, and the server supplies their values."""

from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import replace
from datetime import datetime

from ._access import excusing_replacement
from ._consistency import current_stale_read
from ._encoding import AsOf, KeyRange, seq_after, to_micros
from ._errors import ServerError, VerificationError, require
from ._feed import Feed
from ._filter import apply_filter, compile_selector, without_filter
from ._indexes import OnCoverage
from ._proofs.binary import Question, Search
from ._proofs.record import PUT, Record
from ._proven_queries import prove_query
from ._prover import Newest, Prover, Selected
from ._reads import Entries, Listing, Reads, Snapshot
from ._results import Entry, check_readable
from ._streams import Spool
from ._transport import Transport
from ._values import check_entry, check_read, read_value, to_value
from ._watch import Events, OnErasure, watch
from ._wire import ANY_BYTES, Params

_MAX_UNPROVEN_BYTES = 16 << 20  # of the values that wait for their proof in a reverse range


class ProvenReads(Reads):
    def __init__(self, transport: Transport, prover: Prover) -> None:
        super().__init__(transport)
        self._prover = prover

    async def get(
        self, key: bytes, seq: int | None, as_of: AsOf, sink: Spool | None = None
    ) -> Entry | None:
        # Inclusion is all there is to prove about an exact version. Absence always needs more.
        if seq is not None and (read := await self.fetch_value(key, seq, None, sink)):
            included = await self._prover.prove_included(key, seq)
            entry: Entry | None = await check_read(self._prover, read, sink, *included)
        else:
            until = as_of if seq is None else seq
            newest = await self._prover.prove_version(key, until, with_value=not sink)
            is_selected = newest.record and seq in (None, newest.record.seq)
            entry = await self._load_value(newest, sink) if is_selected else None
        check_readable(entry)
        return entry

    async def get_many(
        self, keys: list[bytes], as_of: AsOf, snapshot: Snapshot | None = None
    ) -> tuple[list[Entry | None], Snapshot]:
        size = snapshot.size if snapshot else None
        if size == 0 or (snapshot and not keys):
            return [None] * len(keys), snapshot or Snapshot(0, "start")
        until = size - 1 if size else as_of
        if found := await self._prover.prove_keys(keys, until, values=True, whole=True):
            versions, state = found
            require(size in (None, state.size), "the proof covers too few entries")
            if until is None and not current_stale_read():  # A transaction needs the position.
                snapshot = await self._locate(state.size, state.proof.position)
            pairs = zip(keys, versions, strict=True)
            entries = [await self._get_listed(k, state.size, v) for k, v in pairs]
            return entries, snapshot or Snapshot(state.size)
        if size is None:
            size, _ = await self._prover.prove_size(as_of)
        if isinstance(until, datetime):
            return await self.get_many(keys, None, Snapshot(size))
        snapshot = snapshot or await self._locate(size, "")
        return [await self._get_listed(key, size) if size else None for key in keys], snapshot

    def history(self, key: bytes, as_of: AsOf, listing: Listing) -> Entries:
        entries = self._list_versions(key, as_of, without_filter(listing))
        return apply_filter(self._transport, self._excuse(entries), listing, order="newest first")

    def range(
        self,
        keys: KeyRange,
        as_of: AsOf,
        listing: Listing,
        *,
        reverse: bool = False,
        position: str | None = None,  # not needed: the pin identifies the history
    ) -> Entries:
        entries = self._list_range(keys, as_of, without_filter(listing), reverse)
        return apply_filter(self._transport, self._excuse(entries), listing)

    def query(
        self, search: Search, as_of: AsOf, listing: Listing, reverse: bool, on_coverage: OnCoverage
    ) -> Entries:
        page = without_filter(listing)
        limit, values = page.first_page_size, not page.keys_only
        question = Question(as_of, search=search, limit=limit, reverse=reverse, values=values)
        entries = prove_query(self._prover, question, on_coverage)
        return apply_filter(self._transport, self._excuse(entries), listing)

    def entries(self, prefix: bytes, from_seq: int, after: str | None, listing: Listing) -> Entries:
        entries = self._list_feed(prefix, from_seq, after, without_filter(listing), listing)
        return apply_filter(self._transport, self._excuse(entries), listing, order="oldest first")

    async def watch(
        self,
        prefix: bytes,
        from_seq: int | None,
        after: str | None,
        listing: Listing,
        on_erasure: OnErasure | None,
        *,
        whole_batches: bool = False,
    ) -> Events:
        select, unfiltered = compile_selector(self._transport, listing), without_filter(listing)
        start = await self._prover.answers.ask(Question(whole_ledger=True))
        pin = start.shown.checkpoint if start else await self._prover.trust.fetch_current()
        if from_seq is None:  # A start that the server names could skip entries.
            from_seq = pin.size
        feed = Feed(self._prover, pin, prefix, from_seq, unfiltered)
        params: Params = {"prefix": prefix, "keys_only": unfiltered.keys_only}
        params |= {"whole_batches": whole_batches}
        events = watch(self._transport, params, from_seq, after, on_erasure, feed)
        async with aclosing(events):
            async for entries in events:
                if selected := list(filter(None, map(select, entries))):
                    yield selected

    async def _excuse(self, entries: Entries) -> Entries:
        """Pass on a list that can outlast the client's access key."""
        with excusing_replacement(self._transport.credentials):
            async with aclosing(entries):
                async for entry in entries:
                    yield entry

    def _check_digest(self, header: str, body: bytes, sink: Spool | None) -> None:
        """Values are checked against their records instead."""

    async def _locate(self, size: int, position: str) -> Snapshot:
        """Return the snapshot of size entries. Ask for its position unless it is given."""
        with suppress(ValueError):
            if seq_after(position) == size:
                return Snapshot(size, position)
        _, snapshot = await super().get_many([], max(size, 1) - 1)
        require(snapshot.size >= size, "the server lacks entries of its checkpoint")
        return Snapshot(size, snapshot.position if size else "start")

    async def _get_listed(
        self, key: bytes, size: int, newest: Newest | None = None
    ) -> Entry | None:
        """Like `get`, but also return a version that is erased, or whose key is unavailable."""
        try:
            newest = newest or await self._prover.prove_version(key, size - 1)
            return await self._load_value(newest, None)
        except ServerError as error:
            if error.code not in ("subject_key_missing", "subject_key_lost", "corrupt"):
                raise
            async with aclosing(self.history(key, size - 1, Listing(limit=1))) as versions:
                if (entry := await anext(versions, None)) and not entry.deleted:
                    return replace(entry, content_type=entry.content_type or ANY_BYTES)
            raise

    async def _load_value(self, newest: Newest, sink: Spool | None) -> Entry | None:
        record, opened, proven = newest
        if not record or record.op != PUT or record.is_system:
            return None
        if opened and not sink:
            return to_value(record, opened[0], proven, opened[1])
        return await read_value(self._prover, self, record, proven, sink)

    async def _list_versions(self, key: bytes, as_of: AsOf, listing: Listing) -> Entries:
        def list_run(run: list[Record], page: Listing) -> Entries:
            return Reads.history(self, key, run[0].seq, page)

        limit, values = listing.first_page_size, not listing.keys_only
        async for page in self._prover.prove_versions(key, as_of, limit, values=values):
            if page.records and not page.records[0].is_system:
                async for entry in self._join_values(page, list_run, listing):
                    yield entry

    async def _list_range(
        self, keys: KeyRange, as_of: AsOf, listing: Listing, reverse: bool
    ) -> Entries:
        if keys.is_empty:
            return
        limit, values, first_size = listing.first_page_size, not listing.keys_only, None
        while True:
            question = Question(as_of, range=keys, limit=limit, reverse=reverse, values=values)
            if not (found := await self._prover.prove_state(question)):
                if not isinstance(as_of, datetime):
                    break
                if (as_of := (await self._prover.prove_size(as_of))[0] - 1) < 0:
                    return
                continue
            span, records = found[0].find_range(keys, reverse)
            page = Selected(records, *found[1:])
            first_size = first_size or page.proven.as_of
            require(page.proven.as_of == first_size, "the proof covers too few entries")
            async for entry in self._list_live(page, span, listing, reverse):
                yield entry
            if span == keys or not first_size:
                return
            keys = KeyRange(keys.start, span.start) if reverse else KeyRange(span.end, keys.end)
            as_of = first_size - 1
        if reverse:
            size, _ = await self._prover.prove_size(as_of)
            if size > 0:
                async for entry in self._list_backward(keys, size - 1, listing):
                    yield entry
            return
        async for page in self._prover.prove_range(keys, as_of, limit):
            async for entry in self._list_live(page, keys, listing, reverse):
                yield entry

    def _list_live(
        self, page: Selected, keys: KeyRange, listing: Listing, reverse: bool
    ) -> Entries:
        """List the puts of a page, which is in key order and within keys."""

        def list_run(run: list[Record], options: Listing) -> Entries:
            first, as_of = run[0].key, (page.proven.as_of or 1) - 1
            rest = KeyRange(run[-1].key, first + b"\x00") if reverse else KeyRange(first, keys.end)
            return Reads.range(self, rest, as_of, options, reverse=reverse)

        live = [record for record in page.records[:: -1 if reverse else 1] if record.op == PUT]
        return self._join_values(page._replace(records=live), list_run, listing)

    async def _list_backward(self, keys: KeyRange, as_of: int | None, listing: Listing) -> Entries:
        """JSON proofs only run forward, so read a page of the list and prove its span."""
        listed = super().range(keys, as_of, listing, reverse=True)
        while not keys.is_empty:
            page, held, start = [], 0, keys.start
            async for entry in listed:
                require(entry.key_bytes in keys, "a listed key is outside the range")
                page.append(entry)
                held += len(entry.value or b"")
                if len(page) == listing.first_page_size or held >= _MAX_UNPROVEN_BYTES:
                    start = entry.key_bytes
                    break
            checked = []
            pages = self._prover.prove_range(KeyRange(start, keys.end), as_of, Listing().page_size)
            async for records, proven, _ in pages:
                for record in records:
                    if record.op == PUT:
                        require(page, "the list omits a key")
                        entry = await check_entry(self._prover, page.pop(), record, proven, listing)
                        checked.append(entry)
            require(not page, "a listed key is proven to have no value")
            for entry in reversed(checked):
                yield entry
            if start == keys.start:
                return
            keys = KeyRange(keys.start, start)

    async def _list_feed(
        self, prefix: bytes, from_seq: int, after: str | None, listing: Listing, wanted: Listing
    ) -> Entries:
        def list_run(run: list[Record], page: Listing) -> Entries:
            return Reads.entries(self, prefix, run[0].seq, None, page)

        if wanted.from_time and to_micros(wanted.from_time) > 0 and not after:
            earlier, _ = await self._prover.prove_size(wanted.from_time - datetime.resolution)
            from_seq = max(from_seq, earlier)
        limit, values = listing.first_page_size, not listing.keys_only
        keys = KeyRange.of(prefix, "", "")
        question = Question(changes=(keys, from_seq), limit=limit, values=values)
        while answer := await self._prover.answers.ask(question, position=after):
            require(question.size in (None, answer.shown.size), "the proof covers too few entries")
            page = Selected(answer.results, answer.proven, answer.shown)
            async for entry in self._join_values(page, list_run, listing):
                yield entry
            if not answer.has_more:
                return
            from_seq, after = answer.results[-1].seq + 1, None
            question = replace(question, as_of=answer.shown.size - 1, changes=(keys, from_seq))
        size, pin = await self._prover.prove_size(None)
        feed = Feed(self._prover, pin, prefix, from_seq, listing)
        async for entry in super().entries(prefix, from_seq, after, listing):
            yield await feed.check(entry)
        await feed.skip_to(size)

    async def _join_values(
        self, page: Selected, list_run: Callable[[list[Record], Listing], Entries], listing: Listing
    ) -> Entries:
        """Yield the entries of a page. One list supplies the values that the proof lacks."""
        records, proven, state = page

        def needs_list(record: Record) -> bool:
            if listing.keys_only:  # Only the list says which of the encrypted values are erased.
                return record.envelope is not None
            return not state or (record.op == PUT and not state.has_value(record))

        lacking = [i for i, record in enumerate(records) if needs_list(record)]
        first, end = (lacking[0], lacking[-1] + 1) if lacking else (0, 0)
        for record in records[:first]:
            yield _to_entry(record, page, listing)
        if run := records[first:end]:
            listed = list_run(run, Listing(keys_only=listing.keys_only, page_size=len(run)))
            for record in run:
                if not (entry := await anext(listed, None)):
                    raise VerificationError(f"invalid proof: the list omits entry {record.seq}")
                yield await check_entry(self._prover, entry, record, proven, listing)
        for record in records[end:]:
            yield _to_entry(record, page, listing)


def _to_entry(record: Record, page: Selected, listing: Listing) -> Entry:
    batch = page.state.proof.find_batch(record.seq) if page.state else None
    if page.state and not listing.keys_only and (opened := page.state.open(record)):
        return record.to_entry(opened[0], page.proven, opened[1], batch=batch)
    return record.to_entry(None, page.proven, batch=batch)
