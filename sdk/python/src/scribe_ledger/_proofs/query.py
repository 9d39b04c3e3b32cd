"""Index proofs: the documents that a query selects, with proof that none is missing.

The evidence file of a query is a proof that has no page.
"""

from base64 import b64encode
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from typing import NamedTuple

from .._encoding import KeyRange
from .._errors import VerificationError, require
from .._results import IndexCoverage
from .binary import Search
from .definition import (
    INDEX_NAME,
    Definition,
    Row,
    definition_key,
    is_row,
    parse_declaration,
    parse_definition,
)
from .document import Document
from .erasure import check_erasures
from .extract import QUERY, Extract, take_extract
from .record import PUT, SEGMENT, Record
from .shown import ShownLeaves, take_leaves
from .statement import QUERY_FORMAT, Head, Statement, take_rows
from .stateproof import ShownState

type _Match = tuple[Row, Record]  # a row and the version that it names
type _Gap = tuple[Row, Row]  # the shown rows on both sides of omitted rows of their group


@dataclass
class Answer:
    """What the rules derive from the leaves of a proof."""

    size: int  # the documents are those of the first size entries
    as_of: int  # the definition is the newest among the first as_of entries
    definition: Definition
    span: KeyRange  # the rows of the whole query
    covered: KeyRange  # the part of the span that the proof covers
    matches: list[Row]  # the rows of the results in ascending order; a version can have several
    results: list[Record]
    clear: int | None  # identifies the supplement, if the proof covers one
    supplement: KeyRange | None  # its selected rows
    coverage: IndexCoverage
    extract: Extract | None  # If set, there are no matches, and the results are in its order.


@dataclass
class QueryStatement(Statement, Answer):
    search: Search
    values: bool
    complete_before: int | None  # every entry with an earlier time is among the first size
    other_rows: int


@dataclass(frozen=True, slots=True)
class _Rows:
    """Finds the versions that the shown rows of an index name."""

    shown: ShownLeaves
    definition: Definition
    size: int
    history: bool

    def shown_in(self, span: KeyRange) -> list[Row]:
        """Return the shown rows of a span whose versions are among the first size entries."""
        inside = (r for r in self.shown.records if r.op != SEGMENT and r.key in span)
        rows = (_parse_row(self.definition, record) for record in inside)
        return [] if span.is_empty else sorted(row for row in rows if row.seq < self.size)

    def match_all(self, span: KeyRange) -> list[_Match]:
        """Check that the proof omits no row of a span that matters, and return its results."""
        return self.match(self.shown_in(span), _find_gaps(self.shown, self.definition, span))

    def match(self, rows: list[Row], gaps: list[_Gap]) -> list[_Match]:
        require(all(a.key or a.seq >= self.size for a, _ in gaps), "markers may be missing")
        rows = [row if row.key else row._replace(key=self._find_key(row.seq)) for row in rows]
        find = _match_versions if self.history else _match_newest
        matches = find(rows, gaps, self.shown, self.size)
        is_agreed = all(row.is_encrypted == bool(version.envelope) for row, version in matches)
        require(is_agreed, "a row and its version disagree on whether the value is encrypted")
        return matches

    def _find_key(self, seq: int) -> bytes:
        """Return the key of the version that a marker without a key names."""
        keys = [record.key for record in self.shown.records if record.seq == seq]
        require(bool(keys), "the version of a row is missing")
        return keys[0]

    def count_uncovered(self, spans: list[KeyRange]) -> IndexCoverage:
        """Count the documents that have a row in one of the spans, as far as the proof shows."""
        count, is_exact = 0, True
        for span in spans:
            try:
                count += len(self.match_all(span))
            except VerificationError:
                is_exact = False
                for record in self.shown.records:
                    if record.key in span and (row := self.definition.parse_row(record)):
                        with suppress(VerificationError):
                            count += len(self.match([row] if row.seq < self.size else [], []))
        return IndexCoverage(count, is_exact)


def check_query(document: Document, head: Head) -> QueryStatement:
    """Check a proof under the key that it names. The caller must decide whether to trust that."""
    require(head.is_query, f"the document is not in the format {QUERY_FORMAT}")
    search, values, size = _take_claim(document.take("claim", Document))
    page = _take_page(document.take("page", Document)) if "page" in document else None
    head.check_id(_describe_claim(search, values, size, page or KeyRange()), "query")
    if not head.chain:
        require(not page, "the file is only one page of a query")
        return _check_extract_file(document, head, search, values, size)
    shown, text = take_leaves(head.chain), _to_utf8(document.take("definition", str))
    has_extra = "supplement" in document
    require(not has_extra or document.take("supplement", bool), "supplement is false")
    answer = _derive_answer(shown, head.chain.as_of, search, size, page, lambda _: text, has_extra)
    definition, results, extra = answer.definition, answer.results, answer.supplement
    listed = take_rows(document, results, values)
    listed = check_erasures(document, listed, head.checkpoint)
    document.finish()

    keys = {record.key for record in results}
    versions = [record.key for record in shown.records if record.is_client]
    named = {row.key for row in map(definition.parse_row, shown.records) if row and row.key}
    all_rows = (r.key for r in shown.records if is_row(r) and not (extra and r.key in extra))
    times = (record.micros for record in shown.records + shown.entries if record.seq <= size)
    return QueryStatement(
        head=head,
        rows=listed,
        neighbor_keys=sorted(named.union(versions) - keys),
        other_records=sum(key in keys for key in versions) - len(results),
        search=search,
        values=values,
        complete_before=max(times, default=None),
        other_rows=sum(key not in answer.covered for key in all_rows),
        **vars(answer),
    )


def check_state_query(state: ShownState, search: Search, size: int) -> Answer:
    """Answer a query as of size entries from a state proof."""
    spans = state.proof.spans
    require(state.proof.sorted == state.size, "the segments do not end with the state")
    require(len(spans) <= 1, "the proof has several pages")
    state.check_complete()

    def read(record: Record) -> bytes:
        return opened[0] if (opened := state.open(record)) else b""

    return _derive_answer(
        state.leaves, state.size, search, size, next(iter(spans), None), read, None
    )


def check_documents(results: list[Record], text: bytes, search: Search) -> Definition:
    """Check the results of a query that come without rows. Return the parsed definition."""
    definition = _parse_ready(text, search.index)
    is_document = all(
        r.is_client and r.op == PUT and r.key.startswith(definition.prefix) for r in results
    )
    require(is_document, "a result is not a document of the index")
    distinct = {r.seq if search.history else r.key for r in results}
    require(len(distinct) == len(results), "a result is repeated")
    return definition


def _check_extract_file(
    document: Document, head: Head, search: Search, values: bool, size: int
) -> QueryStatement:
    x, results = take_extract(document, head.checkpoint, QUERY)
    require((x.size, x.bounds) == (size, KeyRange()), "the extract is not the claimed answer")
    terms = map(_to_utf8, (search.index, search.from_, search.to, *search.eq))
    recorded = x.history, x.reverse, x.index, x.from_, x.to, *x.eq
    require(recorded == (search.history, False, *terms), "the extract answers another query")
    require(x.size > 0, "the proof does not cover the claimed entries")
    text = _to_utf8(document.take("definition", str))
    require(sha256(text).digest() == x.definition, "the definition is not the recorded one")
    definition = check_documents(results, text, search)
    span = definition.compute_span(search.eq, search.from_, search.to)
    listed = take_rows(document, results, values)
    listed = check_erasures(document, listed, head.checkpoint)
    document.finish()
    return QueryStatement(
        head=head,
        rows=listed,
        neighbor_keys=[],
        other_records=0,
        search=search,
        values=values,
        complete_before=x.until,
        other_rows=0,
        size=x.size,
        as_of=x.record.seq,
        definition=definition,
        span=span,
        covered=span,
        matches=[],
        results=results,
        clear=x.supplement - 1 if x.supplement else None,
        supplement=None,
        coverage=IndexCoverage(x.uncovered, x.exact, only_erased=x.only_erased),
        extract=x,
    )


def _derive_answer(
    shown: ShownLeaves,
    as_of: int,
    search: Search,
    size: int,
    page: KeyRange | None,
    read_definition: Callable[[Record], bytes],
    has_extra: bool | None,
) -> Answer:
    """has_extra is whether the proof says that the supplement has a result, if it says either."""
    require(0 < size <= as_of, "the proof does not cover the claimed entries")
    definition = _check_definition(read_definition, search.index, shown, as_of)
    span = definition.compute_span(search.eq, search.from_, search.to)
    is_part = not page or (span.start <= page.start < page.end <= span.end and page != span)
    require(is_part, "the page is not a part of the query")
    covered, rows = page or span, _Rows(shown, definition, size, search.history)
    matches = rows.match_all(covered)
    extra = _check_supplement(rows, search, covered, as_of, has_extra)
    matches = sorted(matches + extra.matches, key=lambda match: match[0])
    return Answer(
        size=size,
        as_of=as_of,
        definition=definition,
        span=span,
        covered=covered,
        matches=[row for row, _ in matches],
        results=list(dict.fromkeys(version for _, version in matches)),
        clear=extra.clear,
        supplement=extra.selected,
        coverage=extra.coverage,
        extract=None,
    )


class _Supplement(NamedTuple):
    clear: int | None
    selected: KeyRange | None
    matches: list[_Match]
    coverage: IndexCoverage


def _check_supplement(
    rows: _Rows, search: Search, covered: KeyRange, as_of: int, is_required: bool | None
) -> _Supplement:
    """Return what the supplement adds. Unless it is required, a proof need not cover it."""
    definition, is_bounded = rows.definition, bool(search.from_ or search.to)
    try:
        clear = parse_declaration(rows.shown.find_newest(definition.declaration_key, as_of))
        selected, uncovered = definition.compute_reach(clear, search.eq, is_bounded, covered)
        matches = rows.match_all(selected)
        require(is_required in (None, bool(matches)), "no row of the supplement has a result")
    except VerificationError:
        if is_required:
            raise
        return _Supplement(None, None, [], IndexCoverage())
    return _Supplement(clear, selected, matches, rows.count_uncovered(uncovered))


def _take_claim(fields: Document) -> tuple[Search, bool, int]:
    index, eq = fields.take("index", str), tuple(fields.take_list("eq", str))
    bounds = {name: fields.take(name, str) for name in ("from", "to") if name in fields}
    require(INDEX_NAME.fullmatch(index) and all(bounds.values()), "the query is malformed")
    history, values = fields.take("history", bool), fields.take("values", bool)
    size = fields.take("size", int)
    fields.finish()
    return Search(index, eq, bounds.get("from", ""), bounds.get("to", ""), history), values, size


def _take_page(fields: Document) -> KeyRange:
    page = KeyRange(fields.take_base64("start"), fields.take_base64("end"))
    fields.finish()
    return page


def _describe_claim(search: Search, values: bool, size: int, page: KeyRange) -> list[object]:
    """Return the lines that a claim contributes to the id."""
    return [
        search.index,
        len(search.eq),
        *(b64encode(_to_utf8(text)).decode() for text in (*search.eq, search.from_, search.to)),
        int(search.history),
        int(values),
        size,
        *(b64encode(key).decode() for key in (page.start, page.end)),
    ]


def _to_utf8(text: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError:
        raise VerificationError("invalid proof: a text has a lone surrogate") from None


def _check_definition(
    read: Callable[[Record], bytes], name: str, shown: ShownLeaves, as_of: int
) -> Definition:
    record = shown.find_newest(definition_key(name), as_of)
    if not record or not record.is_index or record.op != PUT:
        raise VerificationError("invalid proof: the ledger does not have the index")
    record.check_value(value := read(record))
    return _parse_ready(value, name)


def _parse_ready(value: bytes, name: str) -> Definition:
    definition = parse_definition(value.decode(errors="replace"))
    require(definition.name == name, "the definition is that of another index")
    require(definition.is_ready, "the index was not complete yet")
    return definition


def _parse_row(definition: Definition, record: Record) -> Row:
    if row := definition.parse_row(record):
        return row
    raise VerificationError("invalid proof: a record among the rows is not a row of the index")


def _find_gaps(shown: ShownLeaves, definition: Definition, span: KeyRange) -> list[_Gap]:
    """Return the gaps that may hold rows of the span. Each must be within one group."""
    gaps = []
    for before, after in [] if span.is_empty else shown.gaps():
        if before and not before.is_before(span.end):
            continue
        if after and (after.op == SEGMENT or after.key <= span.start):
            continue
        # Otherwise a page could end within a group, and hide its current row on the next.
        a, b = (definition.parse_row(r) if r and r.key in span else None for r in (before, after))
        if not a or not b or a.group != b.group:
            raise VerificationError("invalid proof: rows of the index may be missing in a gap")
        gaps.append((a, b))
    return gaps


def _match_versions(
    rows: list[Row], gaps: list[_Gap], shown: ShownLeaves, size: int
) -> list[_Match]:
    require(all(a.seq >= size for a, _ in gaps), "versions of a document may be missing in a gap")
    puts = shown.puts
    require(all((row.key, row.seq) in puts for row in rows), "the version of a row is missing")
    return [(row, puts[row.key, row.seq]) for row in rows]


def _match_newest(rows: list[Row], gaps: list[_Gap], shown: ShownLeaves, size: int) -> list[_Match]:
    newest: dict[bytes, Record] = {}
    for key in {row.key for row in rows}:
        if not (version := shown.find_newest(key, size)):
            raise VerificationError("invalid proof: the document of a row has no version")
        newest[key] = version
    is_hidden = any(a.seq < size and a.seq < newest[a.key].seq < b.seq for a, b in gaps)
    require(not is_hidden, "the row of a document's newest version may be in a gap")
    matches = [(row, newest[row.key]) for row in rows if newest[row.key].seq == row.seq]
    require(all(version.op == PUT for _, version in matches), "a row names a delete")
    return matches
