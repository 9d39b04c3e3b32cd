"""Inclusion proofs, in JSON and in the portable form, and consistency proofs."""

import re

from .._errors import VerificationError, require, require_format
from .._results import Checkpoint
from . import merkle
from .document import Document, decode_base64, parse_document
from .note import parse_checkpoint
from .record import SEGMENT, Record, parse_record

_PORTABLE = re.compile(
    r"c2sp\.org/tlog-proof@v1\nextra (\S+)\nindex (0|[1-9][0-9]{0,19})\n((?:\S+\n){0,64})\n(.*)",
    re.DOTALL,
)
_SEGMENT_ID = re.compile(r"([0-9a-f]{16})-([0-9a-f]{16})")


def check_inclusion(data: bytes | str) -> tuple[Record, Checkpoint]:
    """Check a response from /verify. The caller must compare the record with its request."""
    proof = parse_document(data)
    record, ledger = proof.take_record(), proof.take("ledger", Document)
    checkpoint = parse_checkpoint(ledger.take("checkpoint", str))
    require(proof.take_key("key") == record.key, "key contradicts the record")
    require(proof.take("seq", int) == record.seq, "seq contradicts the record")
    require(proof.take_hash("leaf_hash") == record.leaf, "leaf_hash contradicts the record")
    require(proof.take_hash("value_sha256") == record.digest, "value_sha256 contradicts the record")
    require(ledger.take("tree_size", int) == checkpoint.size, "tree_size is not the checkpoint's")
    require(ledger.take_hash("root") == checkpoint.root, "root is not the checkpoint's")
    _check_version(record, ledger.take("index", int), ledger.take_hashes("proof"), checkpoint)
    if segment := proof.take_nullable("segment"):
        _check_segment(record, segment)
    return record, checkpoint


def check_portable(text: str) -> tuple[Record, Checkpoint]:
    """Check a C2SP tlog-proof. The caller must compare the record with its request."""
    require_format(text.partition("\n")[0], ("c2sp.org/tlog-proof@v1",), "expected a tlog-proof")
    if not (match := _PORTABLE.fullmatch(text)):
        raise VerificationError("invalid proof: expected a tlog-proof with a record")
    record, checkpoint = parse_record(decode_base64(match[1])), parse_checkpoint(match[4])
    path = [decode_base64(line) for line in match[3].split()]
    require(all(len(sibling) == 32 for sibling in path), "a line of the path is not a hash")
    _check_version(record, int(match[2]), path, checkpoint)
    return record, checkpoint


def check_requested(record: Record, key: bytes | None, seq: int | None) -> None:
    require(key in (None, record.key), "the record is of another key")
    require(seq in (None, record.seq), "the record is of another version")


def parse_consistency(data: bytes | str, old_size: int, size: int) -> list[bytes]:
    """Return the path in a consistency proof. Only the roots of checkpoints count, not its own."""
    proof = parse_document(data)
    sizes = proof.take("from", int), proof.take("to", int)
    require(sizes == (old_size, size), "the consistency proof is for other sizes")
    return proof.take_hashes("proof")


def _check_version(record: Record, index: int, path: list[bytes], under: Checkpoint) -> None:
    require(record.op != SEGMENT, "the record is not a put or delete")
    require(index == record.seq, "the index is not the seq of the record")
    merkle.check_inclusion(record.leaf, index, under.size, path, under.root)


def _check_segment(record: Record, segment: Document) -> None:
    if not (match := _SEGMENT_ID.fullmatch(segment.take("id", str))):
        raise VerificationError("invalid proof: the segment id is malformed")
    first, last, size = int(match[1], 16), int(match[2], 16), segment.take("entries", int)
    require(first <= record.seq <= last, "the segment does not cover the entry")
    require(size == last - first + 1, "the size of the segment contradicts its id")
    ordinal, path = segment.take("ordinal", int), segment.take_hashes("proof")
    merkle.check_inclusion(record.leaf, ordinal, size, path, segment.take_hash("root"))
