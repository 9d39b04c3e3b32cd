"""Account statements, as defined in docs/reference/format/answer.md."""

from collections.abc import AsyncGenerator
from contextlib import aclosing
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import NamedTuple

from ._access import Access
from ._answers import WITH_VALUES, Answers
from ._balances import parse_balance
from ._consistency import LINEARIZABLE
from ._encoding import AsOf
from ._errors import ServerError, require
from ._lazy import public
from ._operations import INT128
from ._proof_choice import INCLUSION
from ._proof_fetcher import MAX_PROOF_BYTES
from ._proofs.answer import MEDIA_TYPE, Included, encode_request, parse_response
from ._proofs.envelope import SubjectClaim
from ._proofs.erasure import check_status
from ._proofs.expiry import is_expiry
from ._proofs.stateproof import View
from ._reached import ReachedCheck
from ._reads import Listing, Reads, take
from ._results import Entry
from ._serializable import Serializable
from ._statement_transfers import Change, Named, name_transfers
from ._transfer_parser import HoldAction, get_action
from ._transport import Transport
from ._wire import Request

# A page of lines needs at most MAX_INCLUDED other entries, which is one request.
PAGE_LINES = _MAX_BATCH = 100


@public
@dataclass(frozen=True, slots=True)
class StatementLine(Serializable):
    """One change of a balance. `entry` is the version of the account.

    `balance` is None if the value is not an integer. `amount` is the difference from the preceding
    balance, or None if either value is not an integer. An absent or deleted key counts as 0.

    `others` has the other entries of `entry.batch` that the caller may read, with their values.
    `incomplete` indicates that `others` is empty because the batch has more than 100 entries or the
    server is an archive reader, or that one of them lacks a value that is not erased, such as one
    of 32 KiB or more. `entries` lists the whole batch.

    `transfer_key` is the key of the applied transfer whose record has this line's account and
    amount at this place, if the caller may read that record. In a batch of more than 100 entries,
    it is set only if the record is the first entry, as that of a payout is. If that transfer is a
    step of a hold, `hold` is its action, and the payer's line of a capture has its `payees`.
    """

    seq: int
    time: datetime
    amount: int | None
    balance: int | None
    entry: Entry
    others: tuple[Entry, ...] = ()
    incomplete: bool = False
    transfer_key: str | None = None
    hold: HoldAction | None = None
    payees: tuple[str, ...] = ()


class Version(NamedTuple):
    """A version of a key, with the one that precedes it."""

    entry: Entry
    older: Entry | None


class Page(NamedTuple):
    """Lines with their transfers by seq, and all entries that the server has shown for them."""

    lines: list[StatementLine]
    transfers: dict[int, Named]
    shown: dict[int, Entry]


class StatementChecks(NamedTuple):
    """What a verifying client needs to prove a statement, beside the history of its key."""

    answers: Answers
    access: Access
    reached: ReachedCheck


class Statements:
    """Only a verifying client has `checks`. Safe for concurrent use."""

    def __init__(self, transport: Transport, reads: Reads, checks: StatementChecks | None) -> None:
        self.reads = reads
        self.unverified = Reads(transport)
        self._transport = transport
        self._checks = checks

    async def read_lines(
        self, key: bytes, before: int | None, listing: Listing
    ) -> AsyncGenerator[StatementLine]:
        versions = take(self.read_versions(key, before, listing), listing.limit)
        async with aclosing(split_pages(versions, PAGE_LINES)) as pages:
            async for page in pages:
                for line in (await self.complete(page)).lines:
                    yield line

    async def read_versions(
        self, key: bytes, before: int | None, listing: Listing
    ) -> AsyncGenerator[Version]:
        """Yield the versions of a period. The limit of listing only sets the size of a request."""
        if before == 0:
            return
        if self._checks and before:
            await self._checks.reached.ensure(before - 1, LINEARIZABLE)

        start, end = listing.from_time, listing.to_time
        as_of: AsOf = before - 1 if before else end and end - timedelta(microseconds=1)
        # A history is read as of a seq or a time. With both, the time is a filter.
        with_preceding = Listing(
            to_time=end if before else None, limit=listing.limit and listing.limit + 1
        )
        versions = self.reads.history(key, as_of, with_preceding, LINEARIZABLE)
        async with aclosing(versions):
            entry = await anext(versions, None)
            while entry and not (start and entry.time < start):
                older = await anext(versions, None)
                if not (end and entry.time >= end):
                    yield Version(entry, older)
                entry = older

    async def complete(self, versions: list[Version], target: str = WITH_VALUES) -> Page:
        """Return the line of each version. The other entries are requested from target."""
        return await _add_others(self._transport, self._checks, [*map(_to_line, versions)], target)


async def split_pages(
    versions: AsyncGenerator[Version], size: int
) -> AsyncGenerator[list[Version]]:
    """Yield each full page before reading another version."""
    page = []
    async with aclosing(versions):
        async for version in versions:
            page.append(version)
            if len(page) == size:
                yield page
                page = []
    if page:
        yield page


def get_balance(entry: Entry | None) -> int | None:
    """Return the integer in a version, or None. An absent or deleted key counts as 0."""
    balance = parse_balance(entry.value or b"") if entry and not entry.deleted else 0
    return balance if balance is not None and balance in INT128 else None


def subtract(after: int | None, before: int | None) -> int | None:
    return None if after is None or before is None else after - before


def _to_line(version: Version) -> StatementLine:
    entry, balance = version.entry, get_balance(version.entry)
    amount = subtract(balance, get_balance(version.older))
    return StatementLine(entry.seq, entry.time, amount, balance, entry)


def _other_seqs(entry: Entry) -> list[int]:
    """Return the seqs of the other entries of a batch, or only its first if it is too large."""
    if not (batch := entry.batch):
        return []
    end = batch.first_seq + 1 if batch.count > _MAX_BATCH else batch.end_seq
    return [seq for seq in range(batch.first_seq, end) if seq != entry.seq]


async def _add_others(
    transport: Transport, checks: StatementChecks | None, lines: list[StatementLine], target: str
) -> Page:
    seqs = sorted({seq for line in lines for seq in _other_seqs(line.entry)})
    found = await _fetch_included(transport, checks, seqs, target) if seqs else {}
    sees_all = checks is not None and not (await checks.access.prove(LINEARIZABLE)).prefixes

    def complete(line: StatementLine) -> StatementLine:
        own, batch = line.entry, line.entry.batch
        if not batch or found is None:
            return replace(line, incomplete=bool(batch and batch.count > 1))
        wanted = _other_seqs(own)
        others = tuple(replace(found[seq], batch=batch) for seq in wanted if seq in found)
        require(not sees_all or len(others) == len(wanted), "a batch lacks an entry")
        fits = all((e.time, e.principal) == (own.time, own.principal) for e in others)
        require(fits, "an entry cannot be in the batch of its line")
        lacks_value = any(e.value is None and not e.deleted and not e.erased for e in others)
        return replace(line, others=others, incomplete=lacks_value)

    lines = list(map(complete, lines))
    changes = (Change(e.entry, e.amount, e.others) for e in lines if e.amount is not None)
    names = await name_transfers(Reads(transport), changes)
    lines = [_hide_large_batch(_add_transfer(line, names.get(line.seq))) for line in lines]
    return Page(lines, names, found or {})


def _add_transfer(line: StatementLine, named: Named | None) -> StatementLine:
    if not named:
        return line

    entry, record, own = named
    # Only the payer's line has the payees, so that a payee's statement does not name the others.
    is_payer_of_capture = get_action(record) == "capture" and own is record.adds[1]
    payees = tuple(add.key for add in record.adds[2:]) if is_payer_of_capture else ()
    return replace(line, transfer_key=entry.key, hold=get_action(record), payees=payees)


def _hide_large_batch(line: StatementLine) -> StatementLine:
    """Drop the first entry of a large batch, which was read only to find the line's transfer."""
    is_large = line.entry.batch and line.entry.batch.count > _MAX_BATCH
    return replace(line, others=(), incomplete=True) if is_large else line


async def _fetch_included(
    transport: Transport, checks: StatementChecks | None, seqs: list[int], target: str
) -> dict[int, Entry] | None:
    """Return the entries that the server shows, or None if it has no such proofs."""
    try:
        if checks:
            shown = await checks.answers.fetch(seqs, target)
        else:
            headers, body = {"Content-Type": MEDIA_TYPE}, encode_request(0, View(), seqs, b"")
            response = await transport.send(Request("POST", target, headers, body, MAX_PROOF_BYTES))
            shown = Included(parse_response(response.body), View())
    except ServerError as error:
        if error.code == "proof_unavailable":
            return None
        raise
    erased_through = {}
    for record in shown.records.values():
        if record.is_system and (opened := shown.open(record)):
            status = check_status(record, opened[0].decode(errors="replace"))
            erased_through[status.subject_id] = status.erased_through
    proven, entries = INCLUSION.to_proven(shown.checkpoint) if checks else None, {}
    requested = set(seqs)
    for record in shown.records.values():
        if record.is_system and record.seq not in requested:
            continue
        envelope = record.envelope
        through = erased_through.get(envelope.subject_id, 0) if envelope else 0
        is_erased = envelope is not None and envelope.generation <= through
        unopened = SubjectClaim(erased=is_erased, expired=is_erased and is_expiry(through))
        value, claim = shown.open(record) or (None, unopened)
        entries[record.seq] = record.to_entry(value, proven, claim)
    return entries
