"""Fetches and verifies the segment proofs of keys, histories and ranges, which are in JSON."""

from functools import partial

from ._consistency import Consistency
from ._coverage import Coverage
from ._encoding import AsOf, KeyRange, size_at
from ._errors import UnprovableError, require
from ._proof_choice import Choice
from ._proof_fetcher import ProofFetcher
from ._proofs.ranges import RangePage, check_range, select_newest
from ._records import Records
from ._retired import repeat_if_retired
from ._selected import Newest, Pages, Selected, Versions
from ._trust import Trust
from ._trust_trees import link_sizes
from ._wire import Params, as_of_param
lazy from ._proofs.versions import HistoryPage, LatestPage, check_history, check_latest


class SegmentProver:
    def __init__(
        self, fetcher: ProofFetcher, trust: Trust, records: Records, coverage: Coverage
    ) -> None:
        self._fetcher = fetcher
        self._trust = trust
        self._records = records
        self._coverage = coverage

    async def prove_latest(
        self, choice: Choice, key: bytes, consistency: Consistency, *, with_value: bool
    ) -> Newest:
        @repeat_if_retired
        async def fetch(at_least: int) -> LatestPage:
            since = self._trust.size
            params: Params = {"as_of": at_least or None, "since": since or None, "tail": True}
            params |= {"value": with_value}
            body = await self._fetcher.fetch("/v1/proof/latest/", consistency, key, params)
            page = check_latest(body, key)
            paths = link_sizes(since, page.checkpoint, page.consistency or [])
            await self._trust.accept(page.checkpoint, consistency, paths)
            if page.last:
                self._records.remember(page.last)
            return page

        covered = await self._coverage.cover(fetch, None, consistency)
        page, proven = covered.page, choice.to_proven(covered.checkpoint, covered.size)
        versions = [record for record in covered.later if record.is_version_of(key)]
        newest = next(reversed(page.records + versions), None)
        if versions or page.value is None:
            return Newest(newest, None, proven)
        return Newest(newest, (page.value, page.subject), proven)

    async def prove_history(
        self, choice: Choice, key: bytes, as_of: AsOf, page_size: int, consistency: Consistency
    ) -> Versions:
        """Prove the first page of a history, which can include versions after as_of."""
        end = size_at(as_of)
        fetch = partial(self._fetch_history, key, as_of, page_size, consistency)
        covered = await self._coverage.cover(fetch, end, consistency)
        page, proven = covered.page, choice.to_proven(covered.checkpoint, covered.size)
        later = [record for record in reversed(covered.later) if record.is_version_of(key)]
        rest = min(page.from_seq, end or page.from_seq)
        return Versions(Selected(later + page.records, proven), rest)

    async def prove_older(
        self, choice: Choice, key: bytes, rest: int, page_size: int, consistency: Consistency
    ) -> Versions:
        """Prove the next page of a history, which is among the first rest entries."""
        page = await self._fetch_history(key, rest - 1, page_size, consistency, rest)
        require(page.as_of >= rest, "the proof covers too few entries")
        if page.from_seq >= rest:
            raise UnprovableError(f"the server proves no versions before entry {rest}")
        proven = choice.to_proven(page.checkpoint, rest)
        return Versions(Selected(page.records, proven), page.from_seq)

    async def prove_range(
        self,
        choice: Choice,
        keys: KeyRange,
        as_of: int | None,
        page_size: int,
        consistency: Consistency,
    ) -> Pages:
        """Yield the newest version of each key in key order, including tombstones."""
        params: Params = {"start": keys.start, "end": keys.end, "as_of_seq": as_of}
        params |= {"limit": page_size, "compact": True}

        @repeat_if_retired
        async def fetch(at_least: int, after: RangePage | None = None) -> RangePage:
            more: Params = {"cursor": after.cursor} if after else {"as_of": at_least or None}
            body = await self._fetcher.fetch("/v1/proof/range", consistency, params=params | more)
            rest = KeyRange(after.keys.end, keys.end) if after else keys
            page = check_range(body, rest, at_least, at_least if after else size_at(as_of))
            await self._trust.accept(page.checkpoint, consistency)
            return page

        covered = await self._coverage.cover(fetch, size_at(as_of), consistency)
        page, proven = covered.page, choice.to_proven(covered.checkpoint, covered.size)
        while True:
            yield Selected(select_newest(page.records + covered.later, page.keys), proven)
            if page.cursor is None:
                return
            page = await fetch(page.as_of, page)

    @repeat_if_retired
    async def _fetch_history(
        self, key: bytes, until: AsOf, page_size: int, consistency: Consistency, at_least: int
    ) -> HistoryPage:
        params = as_of_param(until) | {"as_of": at_least or None, "limit": page_size}
        body = await self._fetcher.fetch("/v1/proof/history/", consistency, key, params)
        page = check_history(body, key, until)
        await self._trust.accept(page.checkpoint, consistency)
        return page
