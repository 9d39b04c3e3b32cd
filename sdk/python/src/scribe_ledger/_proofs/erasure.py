"""The status entries of subjects, and the receipts that prove them."""

import re
from hashlib import sha256
from typing import NamedTuple

from .._errors import VerificationError, require, require_format
from .._results import Checkpoint, ErasureReceipt
from . import merkle
from .document import Document, parse_document
from .envelope import SubjectClaim
from .expiry import is_expiry, was_erased
from .inclusion import check_portable
from .note import check_signature
from .record import ERASURE_PRINCIPAL, SYSTEM_ROOT, Record
from .statement import Rows, take_verifier

_FORMAT = "scribe-erasure-receipt-v1"
_STATUS_KEY = re.compile(SYSTEM_ROOT + rb"\x03(.{16})", re.DOTALL)
_NUMBER = "(0|[1-9][0-9]{0,9})"
_STATUS = re.compile(
    rf'{{"erased_through":{_NUMBER},"destroyed_through":{_NUMBER},"hold":(true|false)}}'
)


class Status(NamedTuple):
    subject_id: str
    erased_through: int
    destroyed_through: int
    hold: bool
    seq: int


def check_status(record: Record, value: str) -> Status:
    """Check that a proven record is a subject's status with this value."""
    key, match = _STATUS_KEY.fullmatch(record.key), _STATUS.fullmatch(value)
    if not key or record.principal != ERASURE_PRINCIPAL.encode():
        raise VerificationError("invalid proof: the record is not the status of a subject")
    if not match or not int(match[2]) <= int(match[1]) < 1 << 32:
        raise VerificationError("invalid proof: the status of the subject is malformed")
    record.check_value(value.encode())
    return Status(key[1].hex(), int(match[1]), int(match[2]), match[3] == "true", record.seq)


def check_erased(record: Record, subject_id: str, erased_through: int) -> None:
    """Check that a proven erasure covers the value of a proven record."""
    envelope = record.check_subject_id(subject_id)
    is_covered = envelope and envelope.generation <= erased_through
    require(is_covered, "the value was written after the proven erasure")


def check_receipt(text: str) -> ErasureReceipt:
    """Check a receipt under the key that it names. The caller must decide whether to trust that."""
    document = parse_document(text)
    format_ = document.take("format", str) if "format" in document else ""
    require_format(format_, (_FORMAT,), f"the file is not a receipt in the format {_FORMAT}")
    record, checkpoint = check_portable(document.take("proof", str))
    status, claim = check_status(record, document.take("status", str)), document.take_subject()
    require(claim.id == status.subject_id, "the status is that of another subject")
    require(status.erased_through > 0, "the status records no erasure")
    if claim != SubjectClaim(claim.id):
        digest = sha256(b"scribe-subject-v1\n%b%b" % claim.open()).hexdigest()
        is_named = digest[:32] == claim.id and not claim.erased
        require(is_named, "the name and salt do not give the subject's id")
    check_signature(checkpoint, [take_verifier(document)])
    document.finish()
    return ErasureReceipt(
        status.subject_id,
        status.erased_through,
        status.destroyed_through,
        status.hold,
        claim.name,
        record.seq,
        record.time,
        checkpoint,
        text,
        expired=is_expiry(status.erased_through),
        was_erased=was_erased(status.erased_through),
    )


def check_erasures(document: Document, rows: Rows, checkpoint: Checkpoint) -> Rows:
    """Check one status for each subject that has an erased record, in the order of their ids.

    Return the rows, with `expired` set from those statuses.
    """
    erased = [(record, claim.id) for record, _, claim in rows if claim.erased and claim.id]
    if not erased:
        return rows
    statuses = take_statuses(document, checkpoint)
    is_exact = [status.subject_id for status in statuses] == sorted({id_ for _, id_ in erased})
    require(is_exact, "the proofs of erasure do not match the erased records")
    erased_through = {status.subject_id: status.erased_through for status in statuses}
    for record, subject_id in erased:
        check_erased(record, subject_id, erased_through[subject_id])
    expired = {status.subject_id for status in statuses if is_expiry(status.erased_through)}
    return [
        (record, value, claim._replace(expired=claim.erased and claim.id in expired))
        for record, value, claim in rows
    ]


def take_statuses(document: Document, checkpoint: Checkpoint) -> list[Status]:
    """Check that the statuses in `erasures` are in the tree of a checkpoint."""
    statuses = []
    for fields in document.take_list("erasures", Document):
        value = fields.take("status", str)
        statuses.append(check_status(take_included(fields, checkpoint), value))
    return statuses


def take_included(fields: Document, checkpoint: Checkpoint) -> Record:
    record, path = fields.take_record(), fields.take_hashes("proof")
    require(fields.take("index", int) == record.seq, "a proof's index is not its record's seq")
    fields.finish()
    merkle.check_inclusion(record.leaf, record.seq, checkpoint.size, path, checkpoint.root)
    return record
