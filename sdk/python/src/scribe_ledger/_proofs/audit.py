"""An auditor's confirmations, as defined in docs/reference/format/audit.md."""

from cryptography.exceptions import InvalidSignature

from .._encoding import FileName, decode_text, from_micros, read_text
from .._errors import VerificationError, require
from .._results import Checkpoint, Confirmation
from . import merkle
from .document import Document
from .note import MAX_NOTE_BYTES, Verifier, parse_checkpoint, parse_verifier
from .policy import WITNESS_KEY, find_cosigned_time
from .record import Record

_PREFIX = "auditor/"
_MAX_SECONDS = 253_402_300_799  # the end of the year 9999


def load_auditor(source: FileName) -> Verifier:
    """The error does not quote the text, which could be a private key."""
    text = decode_text(source) if isinstance(source, str) else read_text(source, MAX_NOTE_BYTES)
    try:
        key = parse_verifier("".join(text.split()), WITNESS_KEY)
    except ValueError:
        raise ValueError(
            "invalid auditor key: expected the public key auditor/NAME+id+base64, or a pathlib.Path"
        ) from None
    if not key.origin.startswith(_PREFIX):
        raise ValueError("invalid auditor key: this is a witness's key")
    return key


def find_confirmation(checkpoint: Checkpoint, auditor: Verifier) -> Confirmation | None:
    """Return None unless the auditor has cosigned. An invalid signature by it is an error."""
    try:
        seconds = find_cosigned_time(checkpoint.note, auditor)
    except InvalidSignature:
        raise VerificationError("invalid proof: the auditor's signature is invalid") from None
    require(seconds <= _MAX_SECONDS, "the auditor's signature has an invalid time")
    name, time = auditor.origin.removeprefix(_PREFIX), from_micros(seconds * 10**6)
    return Confirmation(name, checkpoint, time) if seconds else None


def peek_anchors(document: Document) -> list[Record]:
    """Return the records of an evidence document that a confirmation must cover."""
    document = document.copy()
    erasures = document.take_list("erasures", Document) if "erasures" in document else []
    return [item.copy().take_record() for item in (document.take("extract", Document), *erasures)]


def check_audit(audit: Document, anchors: list[Record], origin: str) -> Checkpoint:
    """Check the proofs in a response from /v1/proof/audit, but not who signed its checkpoint."""
    under, proofs = parse_checkpoint(audit.take("checkpoint", str)), audit.take("proofs", list)
    audit.finish()
    require(under.origin == origin, "the audit is that of another ledger")
    require(len(proofs) == len(anchors), "the audit has the wrong number of proofs")
    for record, proof in zip(anchors, proofs, strict=True):
        path = Document([("proofs", proof)]).take_hashes("proofs")
        merkle.check_inclusion(record.leaf, record.seq, under.size, path, under.root)
    return under
