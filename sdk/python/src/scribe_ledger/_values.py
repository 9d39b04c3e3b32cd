"""Compares the values that the server sends with proven records."""

from collections.abc import Callable, Iterable
from contextlib import aclosing
from dataclasses import replace
from hashlib import sha256
from itertools import islice

from ._consistency import Consistency
from ._errors import ErasedError, UnprovableError, VerificationError, require
from ._proofs.envelope import NO_SUBJECT, SubjectClaim
from ._proofs.record import PUT, Record
from ._reads import Entries, Listing, Reads
from ._results import Entry, Proven
from ._selected import Selected
from ._streams import Spool
from ._subjects import Subjects
from ._wire import ANY_BYTES

# The errors of a value that a list may return with `key_missing`.
MISSING_KEY_CODES = ("subject_key_missing", "subject_key_lost", "corrupt")


async def check_entry(
    subjects: Subjects,
    listed: Entry,
    record: Record,
    proven: Proven,
    listing: Listing,
    consistency: Consistency,
    upcoming: Iterable[Record] = (),
) -> Entry:
    """Return the entry of a record, with the value that the server listed for it.

    A request for a proof of erasure also covers the `upcoming` records.
    """
    claim = _claim_of(listed)
    known = claim._replace(name=None) if listed.value is None else claim
    entry = record.to_entry(listed.value, proven, known, batch=listed.batch)
    if listed.key_missing:
        entry = replace(entry, key_missing=True, lost=listed.lost)
    require(entry == listed, "a listed entry does not match its record")
    if listed.value is not None:
        record.check_value(listed.value, claim)
    elif listed.erased:
        erasure = await subjects.prove_erased(record, listed, consistency, upcoming)
        entry = replace(entry, expired=erasure.expired)
    elif record.op == PUT and not listing.keys_only and not listed.key_missing:
        raise UnprovableError(
            f"entry {record.seq} was listed without its value; pass keys_only=True if the access "
            "key may not read values"
        )
    return entry


async def read_value(
    subjects: Subjects,
    reads: Reads,
    record: Record,
    proven: Proven,
    consistency: Consistency,
    sink: Spool | None = None,
) -> Entry:
    """Return the entry of a put whose value did not come with its proof."""
    if not (read := await reads.fetch_value(record.key, record.seq, None, consistency, sink)):
        raise VerificationError(f"the server withholds the value of entry {record.seq}")
    return await check_read(subjects, read, sink, record, proven, consistency)


async def read_listed(
    subjects: Subjects,
    reads: Reads,
    record: Record,
    proven: Proven,
    consistency: Consistency,
    *,
    keys_only: bool,
) -> Entry:
    """Return the entry of a record from a list, which also reports a missing encryption key."""
    listing = Listing(keys_only=keys_only, limit=1)
    async with aclosing(reads.entries(record.key, record.seq, None, listing, consistency)) as rest:
        listed = await anext(rest, None)
    if not listed:
        raise VerificationError(f"invalid proof: the list omits entry {record.seq}")
    return await check_entry(subjects, listed, record, proven, listing, consistency)


async def check_read(
    subjects: Subjects,
    read: Entry | ErasedError,
    sink: Spool | None,
    record: Record,
    proven: Proven,
    consistency: Consistency,
) -> Entry:
    """Return the entry of a record, with the value or the erasure that a get has returned."""
    if isinstance(read, ErasedError):
        erasure = await subjects.prove_erased(record, read, consistency)
        return to_value(record, None, proven, erasure)
    claim = _claim_of(read)
    entry, preamble = to_value(record, read.value, proven, claim), record.compute_preamble(claim)
    digest = sink.digest(preamble) if sink else sha256(preamble + (read.value or b"")).digest()
    record.check_digest(read.size, digest)
    is_same = (read.seq, read.time) == (entry.seq, entry.time)
    is_same &= read.content_type == (entry.content_type.strip(" \t") or ANY_BYTES)
    require(is_same, "the response does not match its record")
    return entry


async def join_values(
    subjects: Subjects,
    page: Selected,
    list_run: Callable[[list[Record], Listing], Entries],
    listing: Listing,
    consistency: Consistency,
) -> Entries:
    """Yield the entries of a page. One list supplies the values that the proof lacks."""
    records, proven, state = page

    def needs_list(record: Record) -> bool:
        if not listing.needed.has(record):
            return False
        if listing.keys_only:  # Only the list says which of the encrypted values are erased.
            return record.envelope is not None
        return not state or (record.op == PUT and not state.has_value(record))

    lacking = [i for i, record in enumerate(records) if needs_list(record)]
    erased: dict[int, SubjectClaim] = {}
    may_spare_list = state and not listing.keys_only and all(records[i].envelope for i in lacking)
    if may_spare_list:
        erased = await subjects.erasures.find_erased((records[i] for i in lacking), consistency)
        lacking = [i for i in lacking if records[i].seq not in erased]
    first, end = (lacking[0], lacking[-1] + 1) if lacking else (0, 0)
    for record in records[:first]:
        yield _to_entry(record, page, listing, erased)
    if run := records[first:end]:
        listed = list_run(run, Listing(keys_only=listing.keys_only, page_size=len(run)))
        for i, record in enumerate(run):
            if not (entry := await anext(listed, None)):
                raise VerificationError(f"invalid proof: the list omits entry {record.seq}")
            if not listing.needed.has(record):
                yield _to_entry(record, page, listing, erased)
                continue
            upcoming = filter(needs_list, islice(run, i, None))
            yield await check_entry(subjects, entry, record, proven, listing, consistency, upcoming)
    for record in records[end:]:
        yield _to_entry(record, page, listing, erased)


def _to_entry(
    record: Record, page: Selected, listing: Listing, erased: dict[int, SubjectClaim]
) -> Entry:
    batch = page.state.proof.find_batch(record.seq) if page.state else None
    if page.state and not listing.keys_only and (opened := page.state.open(record)):
        return record.to_entry(opened[0], page.proven, opened[1], batch=batch)
    return record.to_entry(None, page.proven, erased.get(record.seq, NO_SUBJECT), batch=batch)


def to_value(
    record: Record, value: bytes | None, proven: Proven, claim: SubjectClaim = NO_SUBJECT
) -> Entry:
    """Return an entry with the content type that the server reports for a single value."""
    return record.to_entry(value, proven, claim, default_type=ANY_BYTES)


def _claim_of(entry: Entry) -> SubjectClaim:
    return SubjectClaim(entry.subject_id, entry.subject, entry._salt, entry.erased, entry.expired)
