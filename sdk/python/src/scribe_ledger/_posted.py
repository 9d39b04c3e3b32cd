"""Posted statements and open holds, as defined in docs/reference/format/statement.md."""

from collections import Counter
from collections.abc import AsyncGenerator, Iterable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from ._answers import WITH_VALUES
from ._consistency import LINEARIZABLE
from ._encoding import MAX_KEY_BYTES, decode_key
from ._errors import InconclusiveError
from ._json_values import parse_plain_json
from ._lazy import public
from ._reads import Listing, Reads
from ._results import Entry, Proven
from ._serializable import Serializable
from ._statement import PAGE_LINES, Page, Statements, Version, get_balance, split_pages, subtract
from ._statement_transfers import Named, add_values
from ._transfer_parser import (
    DATA_SUFFIX,
    HELD_SUFFIX,
    TransferRecord,
    get_action,
    has_record_type,
    is_closing,
    parse_data,
    parse_record,
)

_WITH_RESERVATIONS = WITH_VALUES + "&reservations=1"
_MIN_PAGE_VERSIONS = 50


@public
@dataclass(frozen=True, slots=True)
class PostedLine(Serializable):
    """One change of an account's posted balance, which includes the money on hold.

    Attributes:
        seq: That of the line's oldest version of the account, as are `time`, `writer` and `proven`.
        amount: The change. It is None if a value is not an integer, and so is `balance`.
        balance: The posted balance after the line.
        transfer: The key of the transfer's record, if the caller may read that.
        hold: For a capture, the key of its hold.
        accounts: The other side of the transfer: the payees of a debit, or the payers of a credit.
        data: The transfer's data. A capture without data and subject has that of its reservation.
        data_unavailable: The transfer has data, or as a capture may have some, that is erased,
            withheld, forbidden or too large. The rest of the line is intact.
    """

    seq: int
    time: datetime
    writer: str
    amount: int | None
    balance: int | None
    transfer: str | None = None
    hold: str | None = None
    accounts: tuple[str, ...] = ()
    data: Any = field(default=None, hash=False)
    data_unavailable: bool = False
    proven: Proven | None = field(default=None, repr=False, compare=False)


@public
@dataclass(frozen=True, slots=True)
class OpenHold(Serializable):
    """A hold that has `amount` left. The other attributes are those of its reservation."""

    key: str
    amount: int
    seq: int
    time: datetime
    deadline: datetime
    data: Any = field(default=None, hash=False)
    data_unavailable: bool = False
    proven: Proven | None = field(default=None, repr=False, compare=False)


class _Data(NamedTuple):
    value: Any = None
    is_unavailable: bool = False


_UNAVAILABLE = _Data(is_unavailable=True)


class _Run(NamedTuple):
    """Consecutive versions that form one line, with the posted balances around them."""

    oldest: Entry
    before: int | None
    after: int | None
    transfer: Named | None
    data: _Data
    may_continue: bool  # The preceding version may belong to the same transfer.

    @property
    def amount(self) -> int | None:
        return subtract(self.after, self.before)


async def read_posted_lines(
    statements: Statements, key: bytes, before: int | None, listing: Listing
) -> AsyncGenerator[PostedLine]:
    """Yield the lines of a period. The limit of listing only sets the size of a page."""
    async with aclosing(_join_runs(_read_runs(statements, key, before, listing))) as runs:
        async for run in runs:
            if run.amount != 0:
                yield _to_line(run)


async def _read_runs(
    statements: Statements, key: bytes, before: int | None, listing: Listing
) -> AsyncGenerator[_Run]:
    """Yield a run for each version of the account."""
    # A purchase by card has two versions, of which only one becomes a line.
    size = min(PAGE_LINES, max(_MIN_PAGE_VERSIONS, 2 * (listing.limit or PAGE_LINES)))
    period = Listing(from_time=listing.from_time, to_time=listing.to_time, limit=size)

    async with aclosing(split_pages(statements.read_versions(key, before, period), size)) as pages:
        async for versions in pages:
            page = await statements.complete(versions, _WITH_RESERVATIONS)
            held = await _read_held(statements.reads, key, versions, page.transfers)
            reservations = await _read_reservations(statements.unverified, page)

            for entry, older in versions:
                transfer = page.transfers.get(entry.seq)
                yield _Run(
                    entry,
                    _compute_posted(older, held),
                    _compute_posted(entry, held),
                    transfer,
                    _describe(transfer, reservations, page.shown) if transfer else _Data(),
                    may_continue=bool(transfer and older and older.seq > transfer.entry.seq),
                )


async def _join_runs(runs: AsyncGenerator[_Run]) -> AsyncGenerator[_Run]:
    """Join the runs of each transfer. A complete one is yielded without reading another page."""
    newer: _Run | None = None
    async with aclosing(runs):
        async for run in runs:
            if newer and _get_record_seq(newer) == _get_record_seq(run):
                run = run._replace(after=newer.after)
            elif newer:
                yield newer

            newer = run if run.may_continue else None
            if not newer:
                yield run
    if newer:
        yield newer


def _get_record_seq(run: _Run) -> int | None:
    return run.transfer.entry.seq if run.transfer else None


def _to_held_key(account: bytes) -> bytes | None:
    """Return None if the key is too long to exist."""
    key = account + HELD_SUFFIX.encode()
    return key if len(key) <= MAX_KEY_BYTES else None


async def _read_held(
    reads: Reads, account: bytes, versions: list[Version], transfers: Mapping[int, Named]
) -> list[Entry]:
    """Return the versions of the held amount that a page needs, newest first."""
    key = _to_held_key(account)
    if not key:
        return []

    newest, oldest = versions[0].entry, versions[-1].older or versions[-1].entry
    # Each step of a hold has a version of the account too. Older versions may be in the archive,
    # so the request is for as few as can be needed.
    named = (transfers.get(entry.seq) for entry, _ in versions)
    listing = Listing(
        limit=1 + sum(not transfer or bool(transfer.record.hold) for transfer in named)
    )
    held = []
    async with aclosing(reads.history(key, newest.seq + 1, listing, LINEARIZABLE)) as entries:
        async for entry in entries:
            held.append(entry)
            if entry.seq <= oldest.seq + 1:
                break
    return held


def _compute_posted(version: Entry | None, held: list[Entry]) -> int | None:
    """Return the posted balance after a version. A reservation adds to held in the next entry."""
    if not version:
        return 0
    available = get_balance(version)
    on_hold = get_balance(next((entry for entry in held if entry.seq <= version.seq + 1), None))
    return None if available is None or on_hold is None else available + on_hold


def _inherits_data(record: TransferRecord) -> bool:
    has_own = record.has_subject or record._exact_data is not None
    return get_action(record) == "capture" and not has_own


async def _read_reservations(reads: Reads, page: Page) -> list[Entry]:
    """Return the shown entries that may be the reservations of a page's captures, newest first."""
    keys = {t.record.hold_key for t in page.transfers.values() if _inherits_data(t.record)}
    shown = {seq: e for seq, e in page.shown.items() if e.key in keys and has_record_type(e)}
    # A large reservation that is itself a transfer of the page has its value already.
    shown |= {t.entry.seq: t.entry for t in page.transfers.values() if t.entry.seq in shown}
    entries = await add_values(reads, shown)
    return [entries[seq] for seq in sorted(entries, reverse=True)]


def _describe(transfer: Named, reservations: Iterable[Entry], shown: Mapping[int, Entry]) -> _Data:
    if not _inherits_data(transfer.record):
        return _find_data(transfer.entry, transfer.record, shown)

    key, payer = transfer.record.hold_key, transfer.record.adds[1].key
    for entry in reservations:
        is_candidate = entry.key == key and entry.seq < transfer.entry.seq
        record = parse_record(entry) if is_candidate else None
        if record and _is_applied_reservation(record, payer):
            return _find_data(entry, record, shown)
    return _UNAVAILABLE


def _is_applied_reservation(record: TransferRecord, payer: str) -> bool:
    return get_action(record) == "reserve" and not record.reason and record.adds[0].key == payer


def _find_data(entry: Entry, record: TransferRecord, shown: Mapping[int, Entry]) -> _Data:
    if not record.has_subject:
        return _Data(parse_data(entry, record))

    stored = shown.get(entry.seq + 1)
    if not stored or stored.key != entry.key + DATA_SUFFIX:
        return _UNAVAILABLE
    try:
        return _Data(parse_plain_json(stored.value or b"")["data"])
    except ValueError, LookupError, TypeError:
        return _UNAVAILABLE


def _to_line(run: _Run) -> PostedLine:
    entry, transfer = run.oldest, run.transfer
    is_capture = transfer is not None and get_action(transfer.record) == "capture"
    return PostedLine(
        entry.seq,
        entry.time,
        entry.principal,
        run.amount,
        run.after,
        transfer.entry.key if transfer else None,
        transfer.record.hold_key if transfer and is_capture else None,
        _list_other_side(transfer.record, run.amount) if transfer and run.amount else (),
        run.data.value,
        run.data.is_unavailable,
        entry.proven,
    )


def _list_other_side(record: TransferRecord, amount: int) -> tuple[str, ...]:
    posted = Counter[str]()
    for add in record.adds:
        posted[add.key.removesuffix(HELD_SUFFIX)] += add.amount
    return tuple(account for account, total in posted.items() if total * amount < 0)


async def read_open_holds(
    statements: Statements, account: bytes, before: int | None
) -> list[OpenHold]:
    key = _to_held_key(account)
    if not key:
        return []

    search = None
    versions = statements.read_versions(key, before, Listing(limit=PAGE_LINES))
    async with aclosing(split_pages(versions, PAGE_LINES)) as pages:
        async for page in pages:
            search = search or _HoldSearch(get_balance(page[0].entry))
            if not search.is_done:
                search.add_page(await statements.complete(page))
            if search.is_done:
                return search.found

    if search:
        raise InconclusiveError(f"the open holds do not sum to the balance of {decode_key(key)}")
    return []


class _HoldSearch:
    """Finds the open holds in the statement of a held amount, newest first. It performs no I/O."""

    def __init__(self, balance: int | None) -> None:
        self.found: list[OpenHold] = []
        self._balance = balance
        self._total = 0  # of `found`
        self._closed: set[str] = set()
        self._left = Counter[str]()

    @property
    def is_done(self) -> bool:
        return self._total == self._balance

    def add_page(self, page: Page) -> None:
        for line in page.lines:
            if self.is_done:
                return

            transfer = page.transfers.get(line.seq)
            if not transfer or transfer.record.hold_key is None:
                raise InconclusiveError(
                    f"cannot list the open holds: entry {line.seq} of {line.entry.key} has no "
                    "readable record of a hold; use an access key that may read the book's records"
                )
            self._add_step(transfer.record.hold_key, transfer, page.shown)

    def _add_step(self, key: str, transfer: Named, shown: Mapping[int, Entry]) -> None:
        entry, record, add = transfer
        self._left[key] += add.amount
        if is_closing(record.hold):
            self._closed.add(key)
        if not record.hold or record.hold.timeout is None:
            return

        # This is the reservation, so the hold has no older step.
        left = self._left.pop(key)
        if key in self._closed:
            self._closed.remove(key)
        elif left:
            deadline = entry.time + timedelta(seconds=record.hold.timeout)
            data = _find_data(entry, record, shown)
            self.found.append(
                OpenHold(key, left, entry.seq, entry.time, deadline, *data, entry.proven)
            )
            self._total += left
