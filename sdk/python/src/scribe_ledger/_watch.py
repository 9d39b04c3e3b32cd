"""A watch that resumes by itself."""

import inspect
import json
import re
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator
from contextlib import aclosing, suppress
from typing import Any, NamedTuple, Protocol

from ._attempts import LinkError, is_transient
from ._encoding import seq_after
from ._errors import (
    CannotSignError,
    ForkError,
    ProtocolError,
    ScribeError,
    ServerError,
    UnauthenticatedError,
    UnavailableError,
)
from ._io import Exchange
from ._proofs.expiry import is_expiry
from ._results import Entry, Erasure
from ._transport import Transport, backoff
from ._unreadable import UnreadableValues
from ._wire import (
    MAX_RESPONSE_BYTES,
    Params,
    Request,
    build_target,
    parse_entry,
    parse_failure,
    parse_uint,
    parsing,
)

_ERASED_SUBJECT = re.compile(rb'\{"erasure":.*?"subject_id":"([0-9a-f]{32})"')

# Receives the erasures of a watch. An asynchronous client awaits its result, if that is awaitable.
OnErasure = Callable[[Erasure], object]
type Events = AsyncGenerator[list[Entry]]  # Each has one entry, or those of a whole batch.


class ErasureCallbacks(NamedTuple):
    """The receivers of a watch's erasures and expiries. A kind without one is not requested."""

    on_erasure: OnErasure | None
    on_expiry: OnErasure | None

    @property
    def params(self) -> Params:
        return {"erasures": self.on_erasure is not None, "expiries": self.on_expiry is not None}

    async def deliver(self, erasure: Erasure) -> None:
        # An expiry arrives unrequested if a replay has restored an erasure together with it.
        callback = self.on_expiry if erasure.expired and self.on_expiry else self.on_erasure
        if callback is None:
            return
        result = callback(erasure)
        if inspect.isawaitable(result):
            await result


class Checker(Protocol):
    """Proves the events of a watch."""

    def begin(self, reported: str | None) -> None: ...
    def rewind(self, seq: int) -> None: ...
    def forget(self) -> None: ...
    async def check_batch(
        self, entries: list[Entry], end: int, *, starts_early: bool
    ) -> list[Entry]: ...
    async def check(self, entry: Entry) -> Entry: ...
    async def check_erasure(
        self, claimed: Erasure, status: str, upcoming: Iterable[str]
    ) -> Erasure: ...


async def watch(
    transport: Transport,
    params: Params,
    from_seq: int | None,
    after: str | None,
    callbacks: ErasureCallbacks,
    checker: Checker | None = None,
) -> Events:
    """Yield each entry once. Once a node has accepted the watch, transient errors never end it.

    If the credentials are replaced, it continues after the last event with their prefixes.
    """
    is_whole = bool(params.get("whole_batches"))
    cursor, endpoint = _Cursor(from_seq, after, is_whole), 0
    failures, has_begun, is_in_callback = 0, False, False
    params = params | callbacks.params
    credentials = transport.credentials
    revision = credentials.refresh()  # with which the stream was opened
    unreadable = UnreadableValues(is_endless=True)
    cluster = None  # that has served the last stream
    while True:
        if credentials.refresh() != revision:
            revision = credentials.refresh()
            cursor.return_to_delivered(checker)
        target = build_target("/v1/watch", params=params | cursor.params)
        request = Request("GET", target, {"Accept": "application/x-ndjson"}, is_watch=True)
        try:
            response = await transport.send(request)
            exchange, endpoint = response.unread, response.endpoint
            if exchange is None:
                raise ProtocolError("the response is not a watch")
            try:
                may_rewind = is_whole and not has_begun and not after
                first = cursor.start(exchange, may_rewind=may_rewind)
                if checker and may_rewind:
                    checker.rewind(first)
                former, cluster = cluster, exchange.headers.get("X-Scribe-Cluster")
                if checker and has_begun and cluster != former:
                    checker.forget()
                if checker and not has_begun:
                    checker.begin(cursor.position)
                has_begun = True
                unread: deque[bytes] = deque()
                async with aclosing(_read_lines(transport, exchange, unread)) as lines, unreadable:
                    async for line in lines:
                        if credentials.refresh() != revision:
                            raise LinkError("the access key was replaced")
                        if line.startswith(b'{"erasure":'):
                            erasure, status = cursor.parse_erasure(line)
                            if checker:
                                upcoming = _find_erased_subjects(unread)
                                erasure = await checker.check_erasure(erasure, status, upcoming)
                            is_in_callback = True
                            await callbacks.deliver(erasure)
                            is_in_callback = False
                            cursor.mark_delivered(erasure.seq + 1, erasure.position)
                        elif line.startswith((b'{"unreadable_times":', b'{"unreadable_paths":')):
                            with parsing("line of a watch"):
                                unreadable.add_event(line)
                        elif line and (entries := cursor.parse_line(line)):
                            yield await cursor.take(entries, checker)
                        failures = 0
            finally:
                await exchange.close()
        except (LinkError, ScribeError) as error:
            if is_in_callback or isinstance(error, ForkError):
                raise
            if credentials.refresh() != revision:
                # The entries of the old stream may have been compared with the new key's proofs.
                continue
            if not isinstance(error, LinkError | CannotSignError | UnavailableError | ServerError):
                raise
            # Data that is corrupt on one node may be intact on another.
            is_local = isinstance(error, ServerError) and error.status == 500
            has_spare = failures + 1 < len(transport.endpoints)
            may_be_rotated = isinstance(error, UnauthenticatedError) and not failures
            can_resume = is_transient(error) or may_be_rotated or (is_local and has_spare)
            if not has_begun or not can_resume:
                raise
        transport.leave(endpoint)
        await transport.io.sleep(backoff(failures))
        failures += 1


class _Cursor:
    """The point from which a watch resumes: a seq, and its position if that is known."""

    def __init__(self, seq: int | None, position: str | None, is_whole: bool) -> None:
        self._seq, self._position, self._is_whole = seq, position, is_whole
        self._requested = seq or 0  # Only the batch that has this seq may start before it.
        self._batch_end = 0  # No later event may have entries of a batch that was yielded.
        # The point after the last event. A node moves the cursor further, past entries that the
        # credentials cannot see.
        self._delivered: tuple[int, str | None] | None = None

    @property
    def position(self) -> str | None:
        return self._position

    @property
    def params(self) -> Params:
        return {"from": self._seq, "cursor": self._position}

    def start(self, exchange: Exchange, *, may_rewind: bool) -> int:
        """Return the first seq. With may_rewind, the node can move it to the start of a batch."""
        with parsing("watch"):
            first = parse_uint(int(exchange.headers["X-Scribe-From"]))
        seq = first if self._seq is None or (may_rewind and first < self._seq) else self._seq
        self.advance(seq, exchange.headers.get("X-Scribe-Position"))
        self._delivered = self._delivered or (seq, self._position)
        return seq

    def mark_delivered(self, seq: int, position: str | None) -> None:
        """Continue after an event."""
        self.advance(seq, position)
        # Other credentials could see more of the last batch, which must not be yielded twice.
        self._delivered = (self._batch_end, None) if self._batch_end > seq else (seq, position)

    def return_to_delivered(self, checker: Checker | None) -> None:
        """Forget what was skipped or proven since the last event."""
        if self._delivered:
            self._seq, self._position = self._delivered
            if checker:
                checker.rewind(self._seq)

    async def take(self, entries: list[Entry], checker: Checker | None) -> list[Entry]:
        """Check the entries of an event, and move past them."""
        first, last = entries[0], entries[-1]
        starts_early = first.seq < self._requested
        if starts_early and not (first.batch and self._requested < first.batch.end_seq):
            raise ProtocolError(
                f"the watch has an event with entry {first.seq}, whose batch does not have the "
                f"requested entry {self._requested}"
            )
        if self._is_whole and last.batch:
            if checker:
                entries = await checker.check_batch(
                    entries, last.batch.end_seq, starts_early=starts_early
                )
            self._batch_end = last.batch.end_seq
        elif checker:
            entries = [await checker.check(last)]
        self.mark_delivered(last.seq + 1, last.position)
        return entries

    def advance(self, seq: int, position: str | None) -> None:
        if seq != self._seq:
            self._seq, self._position = seq, None
        with suppress(ValueError):
            if position and seq_after(position) == seq:
                self._position = position

    def parse_erasure(self, line: bytes) -> tuple[Erasure, str]:
        """Return the erasure on a line, and the status that its entry records."""
        with parsing("erasure of a watch"):
            fields: dict[str, Any] = json.loads(line)["erasure"]
            seq, position = parse_uint(fields["seq"]), fields["position"]
            if seq < (self._seq or 0) or seq_after(position) != seq + 1:
                raise ValueError(f"got entry {seq}, want {self._seq} or later")
            through = parse_uint(fields["erased_through"])
            erasure = Erasure(str(fields["subject_id"]), through, seq, position, is_expiry(through))
            return erasure, str(fields["status"])

    def parse_line(self, line: bytes) -> list[Entry]:
        """Return the entries on a line, or raise the error with which the node ends the watch."""
        with parsing("line of a watch"):
            fields = json.loads(line)
            if "resume" in fields:
                if fields.get("position") and parse_uint(fields["resume"]) > (self._seq or 0):
                    self.advance(fields["resume"], fields["position"])
                raise parse_failure(fields)
            listed = fields["entries"] if self._is_whole else [fields]
            entries = list(filter(None, map(parse_entry, listed)))
            least = max(self._seq or 0, self._batch_end)
            for entry in entries:
                if entry.seq < least:
                    raise ValueError(f"got entry {entry.seq}, want {least} or later")
                if len(entries) > 1 and (not entry.batch or entry.batch != entries[0].batch):
                    raise ValueError("the entries of an event are not those of one batch")
                least = entry.seq + 1
            return entries


async def flatten(events: Events) -> AsyncGenerator[Entry]:
    async with aclosing(events):
        async for entries in events:
            for entry in entries:
                yield entry


def _find_erased_subjects(lines: Iterable[bytes]) -> Iterator[str]:
    for line in lines:
        if match := _ERASED_SUBJECT.match(line):
            yield match[1].decode()


async def _read_lines(
    transport: Transport, exchange: Exchange, unread: deque[bytes]
) -> AsyncGenerator[bytes]:
    """Yield the complete lines of a response. Those that have arrived wait in `unread`."""
    pending = bytearray()
    while chunk := await transport.read_chunk(exchange):
        pending += chunk
        if b"\n" in chunk:
            *lines, rest = bytes(pending).split(b"\n")
            pending = bytearray(rest)
            unread.extend(lines)
            while unread:
                yield unread.popleft()
        if len(pending) > MAX_RESPONSE_BYTES:
            raise ProtocolError(f"a line of the watch has more than {MAX_RESPONSE_BYTES} bytes")
