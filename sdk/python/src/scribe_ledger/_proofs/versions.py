"""Proofs about one key: its newest version or absence, and its history."""

from dataclasses import dataclass

from .._encoding import AsOf
from .._errors import require
from . import merkle
from .chain import Chain, Page, Segment, take_paths
from .document import Document, parse_document
from .envelope import NO_SUBJECT, SubjectClaim
from .record import PUT, Record


@dataclass(slots=True)
class LatestPage(Page):
    """A page with the key's newest version, or with no record if the key was never written."""

    value: bytes | None
    subject: SubjectClaim  # of the value
    consistency: list[bytes] | None  # not checked yet
    last: Record | None  # the last entry of the checkpoint, if the proof has a tail


@dataclass(slots=True)
class HistoryPage(Page):
    """A page with all selected versions from from_seq on, newest first."""

    from_seq: int


def check_latest(data: bytes | str, key: bytes) -> LatestPage:
    proof = parse_document(data)
    require(proof.take_key("key") == key, "the proof is for another key")
    chain = Chain(proof)
    tail = _check_tail(proof.take("tail", Document), chain) if "tail" in proof else []
    newest = next((record for record in reversed(tail) if record.is_version_of(key)), None)
    for fields in chain.segments:
        require(newest is None, "the proof continues after the newest version")
        newest = _locate_key(key, chain.take_segment(fields), fields.take_list("leaves", Document))
        fields.finish()
    if newest is None:
        chain.check_complete()
    is_live = newest is not None and newest.op == PUT
    require(proof.take("found", bool) == is_live, "found contradicts the proof")
    seq = proof.take("seq", int) if "seq" in proof else None
    require(seq == (newest.seq if newest else None), "seq contradicts the proof")
    value, subject = None, proof.take_subject()
    if "data" in proof:
        value = proof.take_base64("data")
        require(newest, "an absent key has a value")
        if newest:
            newest.check_value(value, subject)
    consistency = proof.take_hashes("consistency") if "consistency" in proof else None
    proof.finish()
    records, last = [newest] if newest else [], tail[-1] if tail else None
    as_of, subject = chain.as_of + len(tail), NO_SUBJECT if value is None else subject
    return LatestPage(chain.checkpoint, as_of, records, value, subject, consistency, last)


def check_history(data: bytes | str, key: bytes, as_of: AsOf) -> HistoryPage:
    proof = parse_document(data)
    for bound in filter(proof.has_key, ("start", "end")):
        proof.take_key(bound)  # The records are checked against the requested key instead.
    chain = Chain(proof)
    proof.finish()
    page = HistoryPage(chain.checkpoint, chain.as_of, [], chain.as_of)
    for fields in chain.segments:
        segment = chain.take_segment(fields)
        records, ordinals = segment.take_run(fields, compact=False)
        fields.finish()
        first, last = records[0], records[-1]
        is_too_new = first.is_version_of(key) and not first.is_within(as_of)
        require(ordinals[0] == 0 or first.is_before(key) or is_too_new, "newer versions may exist")
        page.records += (r for r in records if r.is_version_of(key) and r.is_within(as_of))
        if ordinals[-1] < segment.size - 1:
            require(not last.is_before(key), "the records end before the key")
            if last.key == key:
                page.from_seq = last.seq
                break
        page.from_seq = segment.first_seq
    return page


def _check_tail(tail: Document, chain: Chain) -> list[Record]:
    """Return the records from the end of the segments to the end of the checkpoint."""
    records, under = tail.take_records(), chain.checkpoint
    require(chain.as_of + len(records) == under.size, "the tail does not end at the checkpoint")
    require(all(r.seq == seq for seq, r in enumerate(records, chain.as_of)), "a seq is misplaced")
    leaves = [record.leaf for record in records]
    merkle.check_run(leaves, chain.as_of, under.size, take_paths(tail), under.root)
    tail.finish()
    return records


def _locate_key(key: bytes, segment: Segment, leaves: list[Document]) -> Record | None:
    """Check the leaves around the place of a key, and return its newest version in the segment."""
    require(len(leaves) in (1, 2), "a segment must show one or two leaves")
    records, ordinals = [], []
    for leaf in leaves:
        record, ordinal = leaf.take_record(), leaf.take("ordinal", int)
        segment.check_seq(record)
        path = leaf.take_hashes("proof")
        merkle.check_inclusion(record.leaf, ordinal, segment.size, path, segment.root)
        leaf.finish()
        records.append(record)
        ordinals.append(ordinal)
    last = records[-1]
    if len(leaves) == 2:
        require(ordinals[1] == ordinals[0] + 1, "the leaves are not adjacent")
        require(records[0].is_before(key), "the first leaf is not before the key")
        require(not last.is_before(key), "the second leaf is before the key")
    elif last.is_before(key):
        require(ordinals[0] == segment.size - 1, "the key may be after the only leaf")
    else:
        require(ordinals[0] == 0, "the key may be before the only leaf")
    return last if last.is_version_of(key) else None
