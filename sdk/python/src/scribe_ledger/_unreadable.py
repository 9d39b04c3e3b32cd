"""Counts the values whose time or path a filter could not read, and warns of them."""

import json
from collections import Counter

from ._log import warn
from ._wire import Response, parse_uint
lazy from ._expression import Cause

_ADVICE: dict[Cause, str] = {
    "time": "a time must be an ISO 8601 string with a zone, such as 2026-03-01T10:00:00Z",
    "path": 'for a name with dots, write a filter with $["a.b"]; '
    'for a list of strings, write "x" in a; '
    "for objects in a list, write a[0].b, or query an index on a.b to search them all",
}


class UnreadableValues:
    """The counts of one list or watch. As a context manager, it warns of the totals at its end.

    The caller of a watch cannot wait for a total. With is_endless, a count is therefore also
    logged whenever it has doubled, which does not flood a log.
    """

    def __init__(self, *, is_endless: bool = False) -> None:
        self._is_endless = is_endless
        self._count: Counter[Cause] = Counter()
        self._reported: Counter[Cause] = Counter()
        # A node's events about earlier seqs are repetitions.
        self._next_seq: dict[Cause, int] = {}

    async def __aenter__(self) -> UnreadableValues:
        return self

    async def __aexit__(self, *_: object) -> None:
        for cause in _ADVICE:
            self._report(cause)

    def add(self, cause: Cause, count: int) -> None:
        self._count[cause] += count
        if self._is_endless and self._count[cause] >= 2 * self._reported[cause]:
            self._report(cause)

    def add_page(self, page: Response) -> None:
        """Add the counts of a page that a node has filtered."""
        self.add("time", int(page.headers.get("X-Scribe-Unreadable-Times", "0")))
        self.add("path", int(page.headers.get("X-Scribe-Unreadable-Paths", "0")))

    def add_event(self, line: bytes) -> None:
        """Add the values of a node's event. A watch that resumes can get them a second time."""
        event = json.loads(line)
        cause: Cause = "time" if "unreadable_times" in event else "path"
        next_seq = self._next_seq.get(cause, 0)
        unseen = [seq for seq in map(parse_uint, event["seqs"]) if seq >= next_seq]
        if unseen:
            self._next_seq[cause] = unseen[-1] + 1
            self.add(cause, len(unseen))

    def take_warnings(self) -> list[str]:
        """Return the warnings that are due, and leave them to the caller."""
        return [text for cause in _ADVICE if (text := self._take_warning(cause))]

    def _report(self, cause: Cause) -> None:
        if text := self._take_warning(cause):
            warn(text)

    def _take_warning(self, cause: Cause) -> str:
        """Return the warning about a count, or "" if that has not grown since its last warning."""
        count = self._count[cause]
        if count == self._reported[cause]:
            return ""
        self._reported[cause] = count
        noun = "value" if count == 1 else "values"
        return f"the filter could not read the {cause} in {count} {noun}; {_ADVICE[cause]}"
