"""Fails a list or an evidence file that could not evaluate some documents."""

from contextlib import aclosing

from ._errors import IncompleteError
from ._reads import Entries
from ._results import EvidenceFile, IndexClaim, IndexCoverage
from ._unreadable import UnreadableValues


class Omissions:
    """Collects the reasons why one list may omit documents."""

    def __init__(self) -> None:
        self.unreadable = UnreadableValues()
        self._uncovered: list[str] = []

    def note_coverage(self, index: str, coverage: IndexCoverage) -> None:
        self._uncovered = _describe_coverage(index, coverage)

    async def check_after(self, entries: Entries, *, allow_incomplete: bool) -> Entries:
        """Yield the entries, and then raise IncompleteError if there is any reason.

        A list that ends at its limit fails too, because an omitted document may belong before the
        last result. The error replaces the filter's warnings.
        """
        async with aclosing(entries), self.unreadable:
            async for entry in entries:
                yield entry
            if not allow_incomplete:
                _require_none(self.unreadable.take_warnings() + self._uncovered)


def require_complete(file: EvidenceFile) -> None:
    """Raise IncompleteError if a file answers a query, and may omit a readable document."""
    if isinstance(file.claim, IndexClaim):
        _require_none(_describe_coverage(file.claim.index, file.claim.coverage))


def _describe_coverage(index: str, coverage: IndexCoverage) -> list[str]:
    if coverage.complete or coverage.only_erased:
        return []
    if not coverage.uncovered:
        return [
            f"the index {index} cannot count the documents that it omits; "
            "rebuild it if it has no supplement"
        ]

    count = coverage.uncovered if coverage.exact else f"at least {coverage.uncovered}"
    return [
        f"the index {index} could not evaluate {count} of the documents; "
        "list the uncovered documents, and correct them"
    ]


def _require_none(causes: list[str]) -> None:
    if causes:
        raise IncompleteError(
            f"the result may be incomplete: {'; '.join(causes)}; "
            "to accept such a result, pass allow_incomplete=True"
        )
