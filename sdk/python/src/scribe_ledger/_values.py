"""Compares the values that the server sends with proven records."""

from dataclasses import replace
from hashlib import sha256

from ._errors import ErasedError, UnprovableError, VerificationError, require
from ._proofs.envelope import NO_SUBJECT, SubjectClaim
from ._proofs.record import PUT, Record
from ._prover import Prover
from ._reads import Listing, Reads
from ._results import Entry, Proven
from ._streams import Spool
from ._wire import ANY_BYTES


async def check_entry(
    prover: Prover, listed: Entry, record: Record, proven: Proven, listing: Listing
) -> Entry:
    """Return the entry of a record, with the value that the server listed for it."""
    claim = _claim_of(listed)
    known = SubjectClaim(erased=claim.erased) if listed.value is None else claim
    entry = record.to_entry(listed.value, proven, known, batch=listed.batch)
    if listed.key_missing:
        entry = replace(entry, key_missing=True, lost=listed.lost)
    require(entry == listed, "a listed entry does not match its record")
    if listed.value is not None:
        record.check_value(listed.value, claim)
    elif listed.erased:
        await prover.subjects.prove_erased(record, listed.subject_id)
    elif record.op == PUT and not listing.keys_only and not listed.key_missing:
        raise UnprovableError(
            f"entry {record.seq} was listed without its value; pass keys_only=True if the access "
            "key may not read values"
        )
    return entry


async def read_value(
    prover: Prover, reads: Reads, record: Record, proven: Proven, sink: Spool | None = None
) -> Entry:
    """Return the entry of a put whose value did not come with its proof."""
    if not (read := await reads.fetch_value(record.key, record.seq, None, sink)):
        raise VerificationError(f"the server withholds the value of entry {record.seq}")
    return await check_read(prover, read, sink, record, proven)


async def check_read(
    prover: Prover, read: Entry | ErasedError, sink: Spool | None, record: Record, proven: Proven
) -> Entry:
    """Return the entry of a record, with the value or the erasure that a get has returned."""
    if isinstance(read, ErasedError):
        await prover.subjects.prove_erased(record, read.subject_id)
        return to_value(record, None, proven, SubjectClaim(erased=True))
    claim = _claim_of(read)
    entry, preamble = to_value(record, read.value, proven, claim), record.compute_preamble(claim)
    digest = sink.digest(preamble) if sink else sha256(preamble + (read.value or b"")).digest()
    record.check_digest(read.size, digest)
    is_same = (read.seq, read.time) == (entry.seq, entry.time)
    is_same &= read.content_type == (entry.content_type.strip(" \t") or ANY_BYTES)
    require(is_same, "the response does not match its record")
    return entry


def to_value(
    record: Record, value: bytes | None, proven: Proven, claim: SubjectClaim = NO_SUBJECT
) -> Entry:
    """Return an entry with the content type that the server reports for a single value."""
    return record.to_entry(value, proven, claim, default_type=ANY_BYTES)


def _claim_of(entry: Entry) -> SubjectClaim:
    return SubjectClaim(entry.subject_id, entry.subject, entry._salt, entry.erased)
