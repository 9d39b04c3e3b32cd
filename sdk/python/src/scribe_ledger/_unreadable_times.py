"""Counts the values whose time a date comparison could not read, and warns of them."""

from collections.abc import Iterable

from ._transport import LOG


class UnreadableTimes:
    """The count of one list or watch. As a context manager, it warns of the total at its end.

    The caller of a watch cannot wait for the total. With is_endless, the count is therefore also
    logged whenever it has doubled, which does not flood a log.
    """

    def __init__(self, *, is_endless: bool = False) -> None:
        self._is_endless = is_endless
        self._count = self._reported = 0
        self._next_seq = 0  # A node's events about earlier seqs are repetitions.

    async def __aenter__(self) -> "UnreadableTimes":
        return self

    async def __aexit__(self, *_: object) -> None:
        self._report()

    def add(self, count: int) -> None:
        self._count += count
        if self._is_endless and self._count >= 2 * self._reported:
            self._report()

    def add_seqs(self, seqs: Iterable[int]) -> None:
        """Add the values of a node's event. A watch that resumes can get them a second time."""
        unseen = [seq for seq in seqs if seq >= self._next_seq]
        if unseen:
            self._next_seq = unseen[-1] + 1
            self.add(len(unseen))

    def _report(self) -> None:
        if self._count == self._reported:
            return
        self._reported = self._count
        LOG.warning(
            "the filter could not read the time in %d %s; a time must be an ISO 8601 string with a "
            "zone, such as 2026-03-01T10:00:00Z",
            self._count,
            "value" if self._count == 1 else "values",
        )
