"""Index proofs: the documents that a query selects, with proof that none is missing.

The evidence file of a query is a proof that has no page.
"""

from base64 import b64encode
from dataclasses import dataclass

from .._encoding import KeyRange
from .._errors import VerificationError, require
from .definition import INDEX_NAME, ROW_PREFIX, Definition, Row, definition_key, parse_definition
from .document import Document
from .record import PUT, SEGMENT, Record
from .shown import ShownLeaves
from .statement import QUERY_FORMAT, Head, Statement, take_rows

_Match = tuple[Row, Record]  # a row and the version that it names
_Gap = tuple[Row, Row]  # the shown rows on both sides of omitted rows of their group


@dataclass(frozen=True, slots=True)
class Search:
    """Selects documents. Unless empty, `from_` and `to` bound the field after those of `eq`."""

    index: str
    eq: tuple[str, ...]
    from_: str
    to: str
    history: bool


@dataclass(slots=True)
class QueryStatement(Statement):
    search: Search
    values: bool
    size: int  # the documents are those of the first size entries
    as_of: int  # the definition is the newest among the first as_of entries
    definition: Definition
    span: KeyRange  # the rows of the whole query
    covered: KeyRange  # the part of the span that the proof covers
    matches: list[Row]  # the rows of the results in ascending order; a version can have several
    complete_before: int | None  # every entry with an earlier time is among the first size
    other_rows: int


def check_query(document: Document, head: Head) -> QueryStatement:
    """Check a proof under the key that it names. The caller must decide whether to trust that."""
    require(head.format == QUERY_FORMAT, f"the document is not in the format {QUERY_FORMAT}")
    search, values, size = _take_claim(document.take("claim", Document))
    page = _take_page(document.take("page", Document)) if "page" in document else None
    head.check_id(_describe_claim(search, values, size, page or KeyRange()), "query")
    shown, as_of = ShownLeaves(head.chain), head.chain.as_of
    require(0 < size <= as_of, "the proof does not cover the claimed entries")
    definition = _check_definition(document.take("definition", str), search.index, shown, as_of)
    span = definition.compute_span(search.eq, search.from_, search.to)
    is_part = not page or (span.start <= page.start < page.end <= span.end and page != span)
    require(is_part, "the page is not a part of the query")

    covered = page or span
    gaps = _find_gaps(shown, definition, covered)
    inside = (record for record in shown.records if record.op != SEGMENT and record.key in covered)
    rows = sorted(row for record in inside if (row := _parse_row(definition, record)).seq < size)
    matches = (_match_versions if search.history else _match_newest)(rows, gaps, shown, size)
    results = list(dict.fromkeys(version for _, version in matches))
    require(not any(r.envelope for r in results), "a row of the index names an encrypted value")
    listed = take_rows(document, results, values)
    document.finish()

    keys = {record.key for record in results}
    versions = [record.key for record in shown.records if record.is_client]
    named = {row.key for row in map(definition.parse_row, shown.records) if row}
    all_rows = (r.key for r in shown.records if r.is_index and r.key.startswith(ROW_PREFIX))
    times = (record.micros for record in shown.records + shown.entries if record.seq <= size)
    return QueryStatement(
        head=head,
        rows=listed,
        neighbor_keys=sorted(named.union(versions) - keys),
        other_records=sum(key in keys for key in versions) - len(results),
        search=search,
        values=values,
        size=size,
        as_of=as_of,
        definition=definition,
        span=span,
        covered=covered,
        matches=[row for row, _ in matches],
        complete_before=max(times, default=None),
        other_rows=sum(key not in covered for key in all_rows),
    )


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


def _check_definition(text: str, name: str, shown: ShownLeaves, as_of: int) -> Definition:
    record = shown.find_newest(definition_key(name), as_of)
    if not record or not record.is_index or record.op != PUT:
        raise VerificationError("invalid proof: the ledger does not have the index")
    record.check_value(_to_utf8(text))
    definition = parse_definition(text)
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
    puts = {(record.key, record.seq): record for record in shown.records if record.op == PUT}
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
