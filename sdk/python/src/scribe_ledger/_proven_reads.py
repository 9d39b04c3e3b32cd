"""Reads of a verifying client. Proofs select the versions, and the server supplies their values."""

from collections.abc import AsyncIterator
from contextlib import aclosing
from dataclasses import replace
from datetime import datetime

from ._access import InclusionOnlyError
from ._encoding import AsOf, KeyRange, to_micros
from ._errors import ServerError, VerificationError, require
from ._feed import Feed
from ._filter import apply_filter, without_filter
from ._indexes import OnCoverage
from ._proofs.query import Search
from ._proofs.record import PUT, Record
from ._proven_queries import prove_query
from ._prover import Opened, Prover, check_not_lost
from ._reads import Entries, Listing, Reads, Snapshot
from ._results import Entry, Proven, check_readable
from ._streams import Spool
from ._transport import Transport
from ._values import check_entry, check_read, to_value
from ._watch import OnErasure, watch
from ._wire import ANY_BYTES, Params

_MAX_UNPROVEN_BYTES = 16 << 20  # of the values that wait for their proof in a reverse range


class ProvenReads(Reads):
    def __init__(self, transport: Transport, prover: Prover) -> None:
        super().__init__(transport)
        self._prover = prover

    async def get(
        self, key: bytes, seq: int | None, as_of: AsOf, sink: Spool | None = None
    ) -> Entry | None:
        entry = await self._get(key, seq, as_of, sink)
        check_readable(entry)
        return entry

    async def get_many(
        self, keys: list[bytes], as_of: AsOf, snapshot: Snapshot | None = None
    ) -> tuple[list[Entry | None], Snapshot]:
        if snapshot is None:
            size, _ = await self._prover.prove_size(as_of)
            _, snapshot = await super().get_many([], max(size, 1) - 1)
            require(snapshot.size >= size, "the server lacks entries of its checkpoint")
            snapshot = Snapshot(size, snapshot.position if size else "start")
        return [await self._get_listed(key, snapshot.size) for key in keys], snapshot

    def history(self, key: bytes, as_of: AsOf, listing: Listing) -> Entries:
        entries = self._list_versions(key, as_of, without_filter(listing))
        return apply_filter(self._transport, entries, listing, order="newest first")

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
        return apply_filter(self._transport, entries, listing)

    def query(
        self, search: Search, as_of: AsOf, listing: Listing, reverse: bool, on_coverage: OnCoverage
    ) -> Entries:
        entries = prove_query(
            self._prover, search, as_of, without_filter(listing), reverse, on_coverage
        )
        return apply_filter(self._transport, entries, listing)

    def entries(self, prefix: bytes, from_seq: int, after: str | None, listing: Listing) -> Entries:
        entries = self._list_feed(prefix, from_seq, after, without_filter(listing), listing)
        return apply_filter(self._transport, entries, listing, order="oldest first")

    def watch(
        self,
        prefix: bytes,
        from_seq: int | None,
        after: str | None,
        listing: Listing,
        on_erasure: OnErasure | None,
    ) -> Entries:
        entries = self._follow(prefix, from_seq, after, without_filter(listing), on_erasure)
        return apply_filter(self._transport, entries, listing)

    def _check_digest(self, header: str, body: bytes, sink: Spool | None) -> None:
        """Values are checked against their records instead."""

    async def _get(
        self, key: bytes, seq: int | None, as_of: AsOf, sink: Spool | None = None
    ) -> Entry | None:
        """Like `get`, but return an erased version too."""
        # Inclusion is all there is to prove about an exact version. Absence always needs more.
        if seq is not None and (entry := await self._get_included(key, seq, None, sink)):
            return entry
        value = None
        try:
            if seq is None and as_of is None:
                record, value, proven = await self._prover.prove_latest(key, with_value=not sink)
            else:
                record, proven = await self._prover.prove_version(
                    key, as_of if seq is None else seq
                )
        except InclusionOnlyError:
            if seq is None and (entry := await self._get_included(key, None, as_of, sink)):
                return entry
            raise
        if record is None or seq not in (None, record.seq):
            return None
        return await self._load_value(record, value, proven, sink)

    async def _get_listed(self, key: bytes, size: int) -> Entry | None:
        """Like `_get_in`, but return a version whose encryption key is missing or corrupt too."""
        try:
            return await self._get_in(key, size)
        except ServerError as error:
            if error.code not in ("subject_key_missing", "subject_key_lost", "corrupt"):
                raise
            async with aclosing(self.history(key, size - 1, Listing(limit=1))) as versions:
                if (entry := await anext(versions, None)) and not entry.deleted:
                    return replace(entry, content_type=entry.content_type or ANY_BYTES)
            raise

    async def _get_in(self, key: bytes, size: int) -> Entry | None:
        """Read a key as of size entries, with one request if it has not changed since."""
        if size == 0:
            return None
        try:
            record, value, proven = await self._prover.prove_latest(key, with_value=True)
        except InclusionOnlyError:
            return await self._get(key, None, size - 1)
        if record and record.seq >= size:
            return await self._get(key, None, size - 1)
        proven = replace(proven, as_of=size)
        return await self._load_value(record, value, proven, None) if record else None

    async def _get_included(
        self, key: bytes, seq: int | None, as_of: AsOf, sink: Spool | None
    ) -> Entry | None:
        """Prove that the version that the server selects is in the ledger. None is not proven."""
        own_seq = self._prover.own.last_seq_of(key)
        if not (read := await self.fetch_value(key, seq, as_of, sink)):
            return None
        record, proven = await self._prover.prove_included(key, read.seq if seq is None else seq)
        require(record.is_within(as_of), "the version is newer than requested")
        if seq is None:
            check_not_lost(own_seq, record, as_of)
            await self._prover.check_age(proven.checkpoint, None)
        return await check_read(self._prover, read, sink, record, proven)

    async def _load_value(
        self, record: Record, opened: Opened | None, proven: Proven, sink: Spool | None
    ) -> Entry | None:
        if record.op != PUT or record.is_system:
            return None
        if opened:
            return to_value(record, opened[0], proven, opened[1])
        if not (read := await self.fetch_value(record.key, record.seq, None, sink)):
            raise VerificationError(f"the server withholds the value of entry {record.seq}")
        return await check_read(self._prover, read, sink, record, proven)

    async def _list_versions(self, key: bytes, as_of: AsOf, listing: Listing) -> Entries:
        try:
            pages = self._prover.prove_versions(key, as_of, listing.first_page_size)
            async for records, proven in pages:
                if records and not records[0].is_system:
                    page = Listing(keys_only=listing.keys_only, page_size=len(records))
                    listed = super().history(key, records[0].seq, page)
                    async for entry in self._join_values(records, proven, listed, listing):
                        yield entry
        except InclusionOnlyError:
            last = None
            async for entry in super().history(key, as_of, listing):
                record, proven = await self._prover.prove_included(key, entry.seq)
                require(record.is_within(last.seq - 1 if last else as_of), "a version is misplaced")
                if last is None:
                    await self._prover.check_age(proven.checkpoint, None)
                last = record
                yield await check_entry(self._prover, entry, record, proven, listing)
            if last is None:
                raise

    async def _list_range(
        self, keys: KeyRange, as_of: AsOf, listing: Listing, reverse: bool
    ) -> Entries:
        if keys.is_empty:
            return
        if reverse or isinstance(as_of, datetime):
            size, _ = await self._prover.prove_size(as_of)
            if size == 0:
                return
            as_of = size - 1
        if reverse:
            async for entry in self._list_backward(keys, as_of, listing):
                yield entry
            return
        async for records, proven in self._prover.prove_range(keys, as_of, listing.first_page_size):
            if live := [record for record in records if record.op == PUT]:
                rest = KeyRange(live[0].key, keys.end)
                page = Listing(keys_only=listing.keys_only, page_size=len(live))
                listed = super().range(rest, (proven.as_of or 1) - 1, page)
                async for entry in self._join_values(live, proven, listed, listing):
                    yield entry

    async def _list_backward(self, keys: KeyRange, as_of: int | None, listing: Listing) -> Entries:
        """Proofs only run forward, so read a page of the list and prove the keys that it spans."""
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
            async for records, proven in pages:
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
        size, pin = await self._prover.prove_size(None)
        if wanted.from_time and to_micros(wanted.from_time) > 0 and not after:
            earlier = wanted.from_time - datetime.resolution
            from_seq = max(from_seq, await self._prover.records.count_until(pin, earlier))
        feed = Feed(self._prover, pin, prefix, from_seq, listing)
        async for entry in super().entries(prefix, from_seq, after, listing):
            yield await feed.check(entry)
        await feed.skip_to(size)

    async def _follow(
        self,
        prefix: bytes,
        from_seq: int | None,
        after: str | None,
        listing: Listing,
        on_erasure: OnErasure | None,
    ) -> Entries:
        pin = await self._prover.trust.fetch_current()
        if from_seq is None:  # A start that the server names could skip entries.
            from_seq = pin.size
        feed = Feed(self._prover, pin, prefix, from_seq, listing)
        params: Params = {"prefix": prefix, "keys_only": listing.keys_only}
        entries = watch(self._transport, params, from_seq, after, on_erasure, feed)
        async with aclosing(entries):
            async for entry in entries:
                yield entry

    async def _join_values(
        self, records: list[Record], proven: Proven, listed: AsyncIterator[Entry], listing: Listing
    ) -> Entries:
        """Yield the entries of records, with the values from a list of the same versions."""
        # Only the list says which of the encrypted values are erased.
        needs_list = not listing.keys_only or any(record.envelope for record in records)
        for record in records:
            if not needs_list:
                yield record.to_entry(None, proven)
            elif entry := await anext(listed, None):
                yield await check_entry(self._prover, entry, record, proven, listing)
            else:
                raise VerificationError(f"invalid proof: the list omits entry {record.seq}")
