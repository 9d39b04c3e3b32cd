"""What the evidence of a key range and the evidence of a query have in common."""

from dataclasses import dataclass
from hashlib import sha256

from .._encoding import to_micros
from .._errors import VerificationError, require, require_format
from .audit import check_audit, peek_anchors
from .chain import Chain
from .claim import take_exact, take_optional, take_time
from .document import Document
from .envelope import SubjectClaim
from .note import Verifier, check_signature, parse_checkpoint, parse_verifier
from .record import DELETE, PUT, Record

RANGE_FORMAT, QUERY_FORMAT = "scribe-evidence-v1", "scribe-index-evidence-v1"
_EXTRACT_FORMATS = "scribe-evidence-v2", "scribe-index-evidence-v2"

type Rows = list[tuple[Record, bytes | None, SubjectClaim]]


class Head:
    """The fields that precede the rules of a format. `named_key` has signed, but is not trusted."""

    def __init__(self, document: Document) -> None:
        self.format, self.named_key = take_format_and_key(document)
        self.id = document.take_hash("id")
        self.is_query = self.format.startswith("scribe-index-")
        self.chain = None if self.format in _EXTRACT_FORMATS else Chain(document)
        self.totals: tuple[str, ...] = ()
        self.audit = None  # covers the extract and the erasures; its signatures are not checked
        if self.chain:
            self.checkpoint = self.chain.checkpoint
        else:
            self.checkpoint = parse_checkpoint(document.take("checkpoint", str))
            if "audit" in document:
                audit, origin = document.take("audit", Document), self.checkpoint.origin
                self.audit = check_audit(audit, peek_anchors(document), origin)
            if "totals" in document:
                self.totals = tuple(document.take_list("totals", str))
                require(self.totals and are_valid_totals(self.totals), "totals is malformed")
        check_signature(self.checkpoint, [self.named_key])

    def check_id(self, claim_lines: list[object], subject: str) -> None:
        lines = [self.format, *self.checkpoint.note.split("\n")[:3], *claim_lines]
        computed = sha256("".join(f"{line}\n" for line in lines).encode()).digest()
        require(self.id == computed, f"the {subject} or checkpoint differ from the file's id")


@dataclass(slots=True)
class Statement:
    """What a document of either format proves to someone who trusts its checkpoint."""

    head: Head
    rows: Rows
    neighbor_keys: list[bytes]
    other_records: int


def are_valid_totals(paths: tuple[str, ...]) -> bool:
    try:
        return len(set(paths)) == len(paths) <= 16 and all(
            0 < len(p.encode()) <= 256 for p in paths
        )
    except UnicodeEncodeError:
        return False


def take_format_and_key(document: Document) -> tuple[str, Verifier]:
    format_ = document.take("format", str) if "format" in document else ""
    problem = f"the file is not evidence in the format {RANGE_FORMAT}, {QUERY_FORMAT} or v2"
    require_format(format_, (RANGE_FORMAT, QUERY_FORMAT, *_EXTRACT_FORMATS), problem)
    return format_, take_verifier(document)


def take_verifier(document: Document) -> Verifier:
    try:
        return parse_verifier(document.take("verifier_key", str))
    except ValueError:
        raise VerificationError("invalid proof: the file's verifier key is malformed") from None


def take_rows(document: Document, proven: list[Record], has_values: bool) -> Rows:
    """Check that a document lists exactly the proven records, and return them with their values.

    The caller must prove the erasure of those that are marked as erased.
    """
    listed = document.take_list("records", Document)
    counts = f"lists {len(listed)} records, but its proofs show {len(proven)}"
    require(len(listed) == len(proven), f"the file {counts}")
    return [(r, *_take_row(row, r, has_values)) for row, r in zip(listed, proven, strict=True)]


def _take_row(
    fields: Document, record: Record, has_values: bool
) -> tuple[bytes | None, SubjectClaim]:
    """Check that a listed record is the proven one, and return its value and its subject."""
    is_equal = (
        fields.take("seq", int) == record.seq
        and to_micros(take_time(fields, "time")) == record.micros
        and fields.take("op", str) == ("delete" if record.op == DELETE else "put")
        and take_exact(fields, "key") == record.key
        and fields.take("size", int) == record.size
        and take_optional(fields, "content_type") == record.plain_type
        and take_optional(fields, "principal") == record.principal
        and fields.take_hash("value_sha256") == record.digest
    )
    require(is_equal, f"a record of the file differs from the ledger's entry {record.seq}")
    value, claim = None, fields.take_subject()
    if has_values and record.op == PUT and not claim.erased:
        value = take_exact(fields, "value")
        record.check_value(value, claim)
    else:
        is_erased = record.check_subject_id(claim.id) is not None and has_values
        require(claim == SubjectClaim(claim.id, erased=is_erased), "a record has needless fields")
    fields.finish()
    return value, claim
