"""Reads that return what the server claims. A verifying client uses them to fetch values."""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, replace
from datetime import datetime
from hashlib import sha256
from typing import NamedTuple

from ._consistency import LINEARIZABLE, Consistency
from ._cursor import PAGE, Trail, current_trail
from ._encoding import AsOf, KeyRange, check_int, check_time, decode_key, parse_time
from ._errors import ErasedError, NotFoundError, ProtocolError, erased_error
from ._proofs.binary import Search
from ._proofs.record import Record
from ._results import Entry
from ._streams import MAX_VALUE_BYTES, Spool
from ._transport import Transport
from ._unreadable import UnreadableValues
from ._wire import (
    ANY_BYTES,
    MAX_RESPONSE_BYTES,
    Params,
    Request,
    as_of_param,
    build_target,
    parse_entry,
    parse_uint,
    parsing,
    position_header,
)
lazy from ._indexes import OnCoverage, parse_coverage, search_params
lazy from ._watch import ErasureCallbacks, Events, watch

type Entries = AsyncGenerator[Entry]
# Starts a list whose arguments have been checked.
type StartList = Callable[[Consistency], Entries]

_MAX_PAGE_SIZE = 10_000
_MAX_KEYS_PER_GET = 1000
_GONE = 410
_DATE_CALL = re.compile(r"\bdate\s*\(")


class Period(NamedTuple):
    """The times from start to before end. None is no bound."""

    start: datetime | None = None
    end: datetime | None = None

    def has(self, record: Record) -> bool:
        if self.start and record.time < self.start:
            return False
        return not self.end or record.time < self.end


ALWAYS = Period()


@dataclass(frozen=True, slots=True)
class Listing:
    """The options that all lists share."""

    filter: str | None = None
    from_time: datetime | None = None
    to_time: datetime | None = None
    keys_only: bool = False
    limit: int | None = None
    page_size: int = 1000
    # The caller drops the entries of other times, so a verified list fetches nothing for them.
    needed: Period = ALWAYS
    # If set, the list counts in it, and leaves the report to the caller.
    unreadable: UnreadableValues | None = None

    def __post_init__(self) -> None:
        if not isinstance(self.filter, str | None):
            raise TypeError("filter must be a str, such as 'amount > 10'")
        check_time(self.from_time, "from_time")
        check_time(self.to_time, "to_time")
        if self.from_time and self.to_time and self.to_time < self.from_time:
            # The empty result would suggest that nothing has happened.
            raise ValueError("the period ends before it starts; swap from_time and to_time")
        check_int(self.limit, "limit")
        check_int(self.page_size, "page_size", least=1)

    @property
    def is_filtered(self) -> bool:
        return bool(self.filter or self.from_time or self.to_time)

    @property
    def first_page_size(self) -> int:
        return min(self.page_size, self.limit or self.page_size, _MAX_PAGE_SIZE)

    @property
    def conditions(self) -> Params:
        compares_times = bool(self.filter and _DATE_CALL.search(self.filter))
        params: Params = {"filter": self.filter, "unreadable_times": compares_times}
        params |= {"unreadable_paths": bool(self.filter)}
        return params | {"from_time": self.from_time, "to_time": self.to_time}


class Snapshot(NamedTuple):
    """The ledger's first `size` entries. `position` identifies their history."""

    size: int
    position: str | None = None


class Reads:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    async def get(
        self,
        key: bytes,
        seq: int | None,
        as_of: AsOf,
        consistency: Consistency,
        sink: Spool | None = None,
    ) -> Entry | None:
        """Read a version. With a sink, the value is written to it instead of to the entry."""
        read = await self.fetch_value(key, seq, as_of, consistency, sink)
        if isinstance(read, ErasedError):
            raise read
        return read

    async def fetch_value(
        self,
        key: bytes,
        seq: int | None,
        as_of: AsOf,
        consistency: Consistency,
        sink: Spool | None = None,
    ) -> Entry | ErasedError | None:
        """Return what the server claims about a version, also if the client verifies."""
        target = build_target("/v1/kv/", key, {"seq": seq} | as_of_param(as_of))
        limit = MAX_VALUE_BYTES if sink else MAX_RESPONSE_BYTES
        request = Request(
            "GET", target, limit=limit, sink=sink, is_compared=True, reads_status=_GONE
        )
        try:
            response = await self._transport.send(request, consistency)
        except NotFoundError:
            return None
        headers, value = response.headers, None if sink else response.body
        with parsing("value"):
            seq = parse_uint(int(headers["X-Scribe-Seq"]))
            if response.status == _GONE:
                expired = _claims_expiry(response.body)
                return erased_error(seq, headers["X-Scribe-Subject-Id"], expired)
            # httpx guesses one encoding for all headers.
            subject = headers.get("X-Scribe-Subject", "").encode(headers.encoding).decode()
            self._check_digest(headers.get("Repr-Digest", ""), response.body, sink)
            return Entry(
                decode_key(key),
                seq,
                parse_time(headers["X-Scribe-Time"]),
                value,
                sink.size if sink else len(response.body),
                content_type=headers.get("Content-Type", ANY_BYTES),
                subject=subject or None,
                subject_id=headers.get("X-Scribe-Subject-Id"),
                _salt=b64decode(headers.get("X-Scribe-Salt", ""), validate=True) or None,
            )

    async def get_many(
        self,
        keys: list[bytes],
        as_of: AsOf,
        consistency: Consistency,
        snapshot: Snapshot | None = None,
    ) -> tuple[list[Entry | None], Snapshot]:
        """Read keys from a snapshot, or else from the one that as_of selects. Return it too."""
        entries: list[Entry | None] = []
        while snapshot is None or len(entries) < len(keys):
            if snapshot and snapshot.size == 0:
                return [None] * len(keys), snapshot
            wanted = keys[len(entries) :][:_MAX_KEYS_PER_GET]
            params = as_of_param(snapshot.size - 1 if snapshot else as_of)
            headers = position_header(snapshot.position if snapshot else None)
            request = Request(
                "POST",
                build_target("/v1/get", params=params),
                headers | {"Content-Type": "application/json"},
                json.dumps({"keys_b64": [b64encode(key).decode() for key in wanted]}).encode(),
                is_compared=True,
            )
            response = await self._transport.send(request, consistency)
            with parsing("response to /v1/get"):
                page = json.loads(response.body)
                found = [fields and parse_entry(fields) for fields in page["entries"]]
                if not min(len(wanted), 1) <= len(found) <= len(wanted):
                    raise ValueError(f"got {len(found)} entries for {len(wanted)} keys")
                size = 0 if page["as_of_seq"] is None else parse_uint(page["as_of_seq"]) + 1
                snapshot = snapshot or Snapshot(size, page.get("position"))
            entries += [e and replace(e, content_type=e.content_type or ANY_BYTES) for e in found]
        return entries, snapshot

    async def history(
        self, key: bytes, as_of: AsOf, listing: Listing, consistency: Consistency
    ) -> Entries:
        params = as_of_param(as_of) | {"values": not listing.keys_only}
        entries = self._list("/v1/history/", key, params, listing, consistency)
        try:
            async with aclosing(entries):
                async for entry in entries:
                    yield entry
        except NotFoundError:
            return

    async def oldest_first(
        self,
        key: bytes,
        from_seq: int,
        as_of: AsOf,
        listing: Listing,
        consistency: Consistency,
        on_newest: Callable[[Entry], None],
    ) -> Entries:
        """Yield the versions from a seq on. First call on_newest with the last of them."""
        if not (newest := await self.read_newest(key, as_of, listing, consistency)):
            return
        on_newest(newest)
        entries = self.list_ascending(key, from_seq, newest.seq, listing, consistency)
        async with aclosing(entries):
            async for entry in entries:
                yield entry

    async def read_newest(
        self, key: bytes, as_of: AsOf, period: Listing, consistency: Consistency
    ) -> Entry | None:
        """Return the newest version between the times of period, without its value."""
        listing = replace(period, filter=None, keys_only=True, limit=1)
        async with aclosing(self.history(key, as_of, listing, consistency)) as entries:
            return await anext(entries, None)

    async def read_backward(
        self, key: bytes, from_seq: int, last_seq: int, listing: Listing, consistency: Consistency
    ) -> list[Entry]:
        """Read a history from last_seq down to from_seq, and return it oldest first."""
        page = []
        async with aclosing(self.history(key, last_seq, listing, consistency)) as entries:
            async for entry in entries:
                if entry.seq < from_seq:
                    break
                page.append(entry)
        return page[::-1]

    def list_ascending(
        self, key: bytes, from_seq: int, as_of: AsOf, listing: Listing, consistency: Consistency
    ) -> Entries:
        """Yield the versions that the server claims, oldest first, also if the client verifies."""
        params = as_of_param(as_of) | {"values": not listing.keys_only}
        params |= {"reverse": True, "cursor": str(from_seq)}
        return self._list("/v1/history/", key, params, listing, consistency)

    async def range(
        self,
        keys: KeyRange,
        as_of: AsOf,
        listing: Listing,
        consistency: Consistency,
        *,
        reverse: bool = False,
        position: str | None = None,
    ) -> Entries:
        if keys.is_empty:
            return
        params: Params = {"start": keys.start, "end": keys.end, "reverse": reverse}
        params |= as_of_param(as_of) | {"keys_only": listing.keys_only}
        entries = self._list("/v1/range", b"", params, listing, consistency, position)
        async with aclosing(entries):
            async for entry in entries:
                yield entry

    def query(
        self,
        search: Search,
        as_of: AsOf,
        listing: Listing,
        reverse: bool,
        on_coverage: OnCoverage,
        consistency: Consistency,
    ) -> Entries:
        reported = None

        def report(headers: Mapping[str, str]) -> None:
            nonlocal reported
            header = headers.get("X-Scribe-Uncovered", "")
            if on_coverage and (reported is None or header not in ("", reported)):
                reported = header
                on_coverage(parse_coverage(header))

        index = search.index.encode()
        params = search_params(search) | as_of_param(as_of)
        params |= {"reverse": reverse, "keys_only": listing.keys_only}
        return self._list("/v1/index/", index, params, listing, consistency, on_page=report)

    def uncovered(self, search: Search, as_of: AsOf, listing: Listing) -> Entries:
        index = search.index.encode()
        params = search_params(search) | as_of_param(as_of)
        params |= {"uncovered": True, "keys_only": listing.keys_only}
        return self._list("/v1/index/", index, params, listing, LINEARIZABLE)

    def entries(
        self,
        prefix: bytes,
        from_seq: int,
        after: str | None,
        listing: Listing,
        consistency: Consistency,
    ) -> Entries:
        params: Params = {"prefix": prefix, "keys_only": listing.keys_only}
        params |= {"cursor": after} if after else {"from": from_seq}
        return self._list("/v1/entries", b"", params, listing, consistency)

    def watch(
        self,
        prefix: bytes,
        from_seq: int | None,
        after: str | None,
        listing: Listing,
        callbacks: ErasureCallbacks,
        *,
        whole_batches: bool = False,
    ) -> Events:
        params: Params = {"prefix": prefix, "keys_only": listing.keys_only}
        params |= listing.conditions | {"whole_batches": whole_batches}
        return watch(self._transport, params, from_seq, after, callbacks)

    async def _list(
        self,
        path: str,
        key: bytes,
        params: Params,
        listing: Listing,
        consistency: Consistency,
        position: str | None = None,
        on_page: Callable[[Mapping[str, str]], None] | None = None,
    ) -> Entries:
        """Yield the entries of successive pages. No connection is held between two entries."""
        params = params | listing.conditions | {"limit": listing.first_page_size}
        trail = current_trail() if path == "/v1/index/" else Trail(None)
        if trail.restart:
            params |= {"cursor": trail.restart}
        start = trail.restart
        while True:
            target = build_target(path, key, params)
            request = Request("GET", target, position_header(position), is_compared=True)
            response = await self._transport.send(request, consistency)
            is_filtered = "X-Scribe-Filtered" in response.headers
            with parsing(f"page of {path}"):
                page = json.loads(response.body)
                entries = [parse_entry(fields) for fields in page["entries"]]
                # Unlike a seq, a position lets the server detect that the history has changed.
                cursor = page.get("next") and response.headers.get(
                    "X-Scribe-Position", page["next"]
                )
                if not isinstance(cursor, str | None):
                    raise TypeError("next is not a string")
                if listing.unreadable:
                    listing.unreadable.add_page(response)
            if entries and listing.is_filtered and not is_filtered:
                raise ProtocolError("the filter was not applied; a proxy may have dropped it")
            # Both limit the work for a page.
            may_be_empty = is_filtered or path == "/v1/index/"
            if cursor and (cursor == params.get("cursor") or not (entries or may_be_empty)):
                raise ProtocolError(f"a page of {path} makes no progress")
            if on_page:
                on_page(response.headers)
            trail.begin_page(PAGE, start)
            for entry in filter(None, entries):
                yield entry
            if not cursor:
                return
            params, start = params | {"cursor": cursor}, cursor.encode()
            if path == "/v1/entries":
                params.pop("from", None)

    def _check_digest(self, header: str, body: bytes, sink: Spool | None) -> None:
        digest = (sink.hash if sink else sha256(body)).digest()
        if "sha-256=:" in header and f"sha-256=:{b64encode(digest).decode()}:" not in header:
            raise ValueError("the content does not match its Repr-Digest")


async def take[T](entries: AsyncGenerator[T], limit: int | None) -> AsyncGenerator[T]:
    """Yield at most limit entries, without reading another."""
    async with aclosing(entries):
        count = 0
        while count != limit and (entry := await anext(entries, None)):
            count += 1
            yield entry


def _claims_expiry(problem: bytes) -> bool:
    try:
        fields = json.loads(problem)
    except ValueError:
        # A proxy has replaced the body, but the headers still report the erasure.
        return False
    return isinstance(fields, dict) and fields.get("expired") is True
