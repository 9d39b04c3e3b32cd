"""Signed answers, as defined in docs/reference/format/answer.md."""

import secrets
from base64 import b64encode
from collections.abc import Sequence
from dataclasses import replace
from hashlib import sha256
from itertools import pairwise
from typing import NamedTuple

from .._encoding import KeyRange, to_micros
from .._errors import require
from .._results import Checkpoint, IndexCoverage
from .binary import MAX_UINT, Proof, Question, Reader, encode, encode_runs
from .prefixes import has_key, take_prefixes
from .record import PUT, SEGMENT, Record
from .stateproof import ShownEntries, View
lazy from .query import check_documents

MEDIA_TYPE = "application/vnd.scribe.answer"
MAX_INCLUDED = 10_000

_KEYS, _RANGE, _HISTORY, _CHANGES, _QUERY = range(1, 6)
_MAX_HELD = 1024
# These limits keep the line of an answer log within the 8 MiB that an auditor reads.
MAX_QUESTION_BYTES = 2 << 20
_MAX_SIGNATURES_BYTES = 16 << 10
_MAX_CURSOR_BYTES = 8 << 10
_MAX_PREFIX_BYTES = 4 << 10
_MAX_RESULTS = 10_000
_MAX_EQ_VALUES = 8
_MISFIT = "the results do not fit the question"


def encode_request(pinned: int, view: View, included: list[int], question: bytes) -> bytes:
    steps = (b - a - 1 for a, b in pairwise([-1, *view.entries]))
    return encode(1, pinned, len(view.entries), *steps) + encode_runs(included) + encode(question)


def encode_question(q: Question, at_least: int, is_stale: bool) -> bytes:
    flags = q.values | q.whole_ledger << 1 | is_stale << 2 | bool(q.time) << 3 | q.reverse << 4
    if q.range:
        kind, fields = _RANGE, encode(q.range.start, q.range.end, q.limit)
    elif q.history:
        kind, fields = _HISTORY, encode(q.history, q.limit)
    elif q.changes:
        keys, first = q.changes
        kind, fields = _CHANGES, encode(keys.start, keys.end, first, q.limit)
    elif s := q.search:
        kind, fields = _QUERY, encode(s.index, len(s.eq), *s.eq, s.from_, s.to, q.cursor, q.limit)
        flags |= s.history << 5
    else:
        items = zip(q.keys, q.befores or [0] * len(q.keys), strict=True)
        kind, fields = _KEYS, encode(len(q.keys)) + b"".join(encode(*item) for item in items)
    time = to_micros(q.time).to_bytes(8, "big", signed=True) if q.time else b""
    head = bytes([kind, flags]) + secrets.token_bytes(16)
    return head + encode(at_least, q.size or 0) + time + fields


def parse_write_question(data: bytes) -> tuple[Question, list[int]]:
    """Parse the question that a node has asked about the versions before writes.

    Also return the `before` of each key.
    """
    reader = Reader(data)
    (kind, flags, *_), _, size = reader.take(18), reader.take_uint(), reader.take_uint()
    require(kind == _KEYS and flags < 8, "the receipt answers another question")
    items = [(reader.take_bytes(), reader.take_uint()) for _ in reader.take_count()]
    reader.finish()
    question = Question(size - 1 if size else None, [key for key, _ in items])
    return question, [before for _, before in items]


class Response(NamedTuple):
    proof: Proof
    question: bytes
    claim: bytes
    signatures: bytes


def parse_response(data: bytes) -> Response:
    reader = Reader(data)
    proof, *fields = (reader.take_bytes() for _ in Response._fields)
    reader.finish()
    return Response(Proof(proof), *fields)


class Included(ShownEntries):
    """The puts and deletes that a response proves. The caller must accept its checkpoint."""

    def __init__(self, response: Response, view: View) -> None:
        proof, self.question, self.claim, self.signatures = response
        super().__init__(proof, view)
        is_state = proof.sorted or proof.spans or any(part.blocks for part in proof.parts)
        require(not is_state, "the answer has parts of a state proof")
        records = [record for record, _ in proof.entries]
        records += (record for part in proof.parts for record in self._check_part(part).records)
        require(len({r.seq for r in records}) == len(records), "an entry is proven twice")
        self.records = {record.seq: record for record in records if record.op != SEGMENT}
        if added := [s for r, _ in proof.entries if (s := self._known[r.seq].segment)]:
            kept = sorted(
                (seq, entry)
                for seq, entry in self._known.items()
                if (s := entry.segment) and (s in added or not any(map(s.overlaps, added)))
            )
            self.view = View(dict(kept[-_MAX_HELD:]))


def _check_keepable(shown: Included, q: Question, asked: bytes) -> None:
    """Check that an auditor could read the answer, whether or not the client keeps it."""
    require(len(shown.signatures) <= _MAX_SIGNATURES_BYTES, "the signatures are too long")
    require(shown.checkpoint.size <= MAX_UINT, "the checkpoint is too large for an answer")
    # An honest node rejects such a question, but a dishonest one could answer it.
    is_list = bool(q.range or q.history or q.changes or q.search)
    has_valid_count = 1 <= q.limit <= _MAX_RESULTS if is_list else len(q.keys) <= _MAX_RESULTS
    has_valid_terms = not q.search or len(q.search.eq) <= _MAX_EQ_VALUES
    is_valid = has_valid_count and has_valid_terms and len(asked) <= MAX_QUESTION_BYTES
    require(is_valid, "the server answers a question that exceeds the limits")


class SignedAnswer:
    """Results that fit a question. The caller must check the note, the scope and the age."""

    def __init__(
        self, shown: Included, q: Question, asked: bytes, befores: Sequence[int] = ()
    ) -> None:
        """Apply the format's rules to the answer to q, which was encoded as `asked`.

        A question about writes has the `before` of each key in `befores`.
        """
        self.shown, self._asked, size, reader = shown, asked, shown.size, Reader(shown.claim)
        _check_keepable(shown, q, asked)
        require(q.time or size == q.size_under(shown.checkpoint), "the answer is for another state")
        flags, self.micros = reader.take(1)[0], reader.take_uint()
        require(flags < 4, "the answer has an unknown flag")
        self.has_more, self.prefixes = bool(flags & 1), take_prefixes(reader)
        is_exact = bool(flags & 2)
        require(q.search or not is_exact, "only the answer to a query can be exact")
        require(all(len(p) <= _MAX_PREFIX_BYTES for p in self.prefixes), "a prefix is too long")
        seqs = [reader.take_uint() - 1 for _ in reader.take_count()]
        require(all(seq < 0 or seq in shown.records for seq in seqs), "a result is not proven")
        self.results = found = [shown.records[seq] for seq in seqs if seq >= 0]
        require(max(befores, default=0) <= size, "the proof covers too few entries")
        require(all(r.seq < size and r.is_within(q.time) for r in found), _MISFIT)
        keys = [*q.named_keys, *(record.key for record in found)]
        require(all(has_key(self.prefixes, key) for key in keys), "a key is outside the answer")
        self.scope = q.range  # the keys that a list can select
        pairs = list(pairwise(found[::-1] if q.reverse else found))
        fits = len(found) == len(seqs) <= q.limit and bool(found or q.search or not self.has_more)
        if q.range:
            fits &= all(r.is_client and r.op == PUT and r.key in q.range for r in found)
            fits &= all(a.key < b.key for a, b in pairs)
        elif q.history:
            fits &= all(r.key == q.history for r in found) and all(a.seq > b.seq for a, b in pairs)
        elif q.changes:
            self.scope, first = q.changes
            fits &= all(r.is_client and r.key in self.scope and r.seq >= first for r in found)
            fits &= all(a.seq < b.seq for a, b in pairs)
        elif q.search:
            self.cursor = cursor = reader.take_bytes()
            self.definition = check_documents(found, reader.take_bytes(), q.search)
            self.scope = KeyRange.of(self.definition.prefix, "", "")
            self.supplement = reader.take_uint()
            self.coverage = IndexCoverage(reader.take_uint(), is_exact)
            self._check_query(q)
            advances = b"" < cursor < q.cursor if q.reverse and q.cursor else cursor > q.cursor
            fits &= advances if self.has_more else not cursor
        else:
            require(len(seqs) == len(q.keys) and not self.has_more, _MISFIT)
            befores = befores or [0] * len(seqs)
            is_earlier = all(seq < (end or size) for seq, end in zip(seqs, befores, strict=True))
            require(is_earlier, _MISFIT)
            items = zip(q.keys, befores, strict=True)
            self.versions = dict(zip(items, map(shown.records.get, seqs), strict=True))
            fits = [r.key for r in found] == [q.keys[i] for i, seq in enumerate(seqs) if seq >= 0]
        require(fits, _MISFIT)
        reader.finish()

    def _check_query(self, q: Question) -> None:
        """Check that an audit can recompute what the answer to a query claims."""
        is_empty_state = self.shown.size == 0
        require(len(self.cursor) <= _MAX_CURSOR_BYTES, "the cursor is too long")
        require(not (is_empty_state and self.has_more), "an empty state cannot have more results")
        has_fields = self.supplement <= len(self.definition.fields) + 1
        require(has_fields, "the supplement has more fields than its index")
        # An empty state has no documents, so its count of 0 is exact on any page of any index.
        if self.coverage.uncovered or (self.coverage.exact and not is_empty_state):
            require(self.supplement, "the answer counts uncovered documents without a supplement")
            require(not q.cursor, "the answer counts uncovered documents after the first page")

    def compute_statement(self) -> bytes:
        shown, under = self.shown, self.shown.checkpoint
        statement = encode(under.origin, under.size) + under.root
        statement += encode(shown.size, self._asked, shown.claim)
        return statement + b"".join(record.leaf for record in self.results)

    def compute_note(self, statement: bytes) -> Checkpoint:
        """Return the checkpoint with the answer's signed note in place of its own."""
        return self._to_note(statement, self.shown.signatures)

    def compute_only_erased_note(self) -> Checkpoint | None:
        """Return the note that calls all uncovered documents erased, if it has any signature."""
        origin = self.shown.checkpoint.origin
        marked = f"— {origin}/only-erased ".encode()
        plain = f"— {origin} ".encode()
        lines = self.shown.signatures.splitlines(keepends=True)
        renamed = [plain + line.removeprefix(marked) for line in lines if line.startswith(marked)]
        if not renamed:
            return None
        return self._to_note(self.compute_statement() + b"only erased", b"".join(renamed))

    def _to_note(self, statement: bytes, signatures: bytes) -> Checkpoint:
        digest = b64encode(sha256(statement).digest())
        note = b"scribe signed answer v1\n%b\n\n%b" % (digest, signatures)
        return replace(self.shown.checkpoint, note=note.decode(errors="surrogateescape"))

    def find_newest(self, key: bytes) -> Record | None:
        return self.versions.get((key, 0))

    def find_versions(self, _: bytes) -> tuple[list[Record], bool]:
        return self.results, not self.has_more

    def find_range(self, keys: KeyRange, reverse: bool) -> tuple[KeyRange, list[Record]]:
        if self.has_more:
            last = self.results[-1].key
            keys = KeyRange(last, keys.end) if reverse else KeyRange(keys.start, last + b"\x00")
        return keys, self.results[:: -1 if reverse else 1]
