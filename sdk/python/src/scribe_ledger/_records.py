"""Proves runs of records with entry bundles and hash tiles."""

import time
from datetime import datetime

from ._consistency import Consistency
from ._errors import require
from ._proof_fetcher import ProofFetcher
from ._proofs import merkle
from ._proofs.record import Record, parse_record
from ._results import Checkpoint

MAX_RUN = 2048
_TILE_HEIGHT = 8
_TILE_WIDTH = 1 << _TILE_HEIGHT


class Records:
    def __init__(self, fetcher: ProofFetcher) -> None:
        self._fetcher = fetcher
        self._newest: Record | None = None

    def remember(self, record: Record) -> None:
        """Keep the newest proven record, whose time bounds the age of a checkpoint."""
        newest = self._newest
        if newest is None or record.seq > newest.seq:
            self._newest = record

    def knows_recent(self, size: int, max_age: float) -> bool:
        """Report whether one of the first size entries is known to be recent."""
        newest = self._newest
        return newest is not None and newest.seq < size and is_recent(newest.micros, max_age)

    async def read(
        self, under: Checkpoint, first: int, end: int, consistency: Consistency
    ) -> list[Record]:
        """Return the records from first to end, at most MAX_RUN, under an accepted checkpoint."""
        end = min(end, first + MAX_RUN)
        low = first - first % _TILE_WIDTH
        encoded: list[bytes] = []
        for index in range(first // _TILE_WIDTH, (end - 1) // _TILE_WIDTH + 1):
            encoded += await self._fetch_bundle(index, under.size, consistency)
        records = [parse_record(data) for data in encoded[first - low : end - low]]
        require(all(r.seq == seq for seq, r in enumerate(records, first)), "a seq is misplaced")
        leaves = [merkle.leaf_hash(data) for data in encoded]
        tree = _Tree(self._fetcher, consistency, under.size, low, leaves)
        require(await tree.subtree(0, under.size) == under.root, "a bundle is not in the ledger")
        self.remember(records[-1])
        return records

    async def count_until(
        self, under: Checkpoint, moment: datetime, consistency: Consistency
    ) -> int:
        """Return the number of entries written at or before a time. Times never decrease."""
        low, high = 0, under.size
        while low < high:
            middle = (low + high) // 2
            start = middle - middle % _TILE_WIDTH
            first, end = max(low, start), min(high, start + _TILE_WIDTH)
            for record in await self.read(under, first, end, consistency):
                if not record.is_within(moment):
                    high = record.seq
                    break
                low = record.seq + 1
        return low

    async def _fetch_bundle(self, index: int, size: int, consistency: Consistency) -> list[bytes]:
        width = min(_TILE_WIDTH, size - index * _TILE_WIDTH)
        data = await self._fetcher.fetch(_tile_path("entries", index, width), consistency)
        records: list[bytes] = []
        offset = 0
        while offset < len(data) and len(records) < width:
            start = offset + 2
            offset = start + int.from_bytes(data[offset:start], "big")
            records.append(data[start:offset])
        require(len(records) == width and offset == len(data), "a bundle is malformed")
        return records


class _Tree:
    """Computes nodes of the ledger tree from a run of leaves, and from tiles outside that run."""

    def __init__(
        self,
        fetcher: ProofFetcher,
        consistency: Consistency,
        size: int,
        first: int,
        leaves: list[bytes],
    ) -> None:
        self._fetcher, self._consistency = fetcher, consistency
        self._size, self._first, self._leaves = size, first, leaves
        self._tiles: dict[str, bytes] = {}

    async def subtree(self, low: int, width: int) -> bytes:
        offset = low - self._first
        if 0 <= offset <= len(self._leaves) - width:
            return merkle.root_of(self._leaves[offset : offset + width])
        if width.bit_count() == 1 and not -width < offset < len(self._leaves):
            return await self._read_node(low, width.bit_length() - 1)
        k = merkle.split(width)
        return merkle.node_hash(await self.subtree(low, k), await self.subtree(low + k, width - k))

    async def _read_node(self, low: int, height: int) -> bytes:
        level, inner = divmod(height, _TILE_HEIGHT)
        index, first = divmod(low >> level * _TILE_HEIGHT, _TILE_WIDTH)
        width = min(_TILE_WIDTH, (self._size >> level * _TILE_HEIGHT) - index * _TILE_WIDTH)
        path = _tile_path(str(level), index, width)
        if path not in self._tiles:
            self._tiles[path] = await self._fetcher.fetch(path, self._consistency)
        tile = self._tiles[path]
        require(len(tile) == 32 * width, "a tile is malformed")
        hashes = [tile[32 * i : 32 * i + 32] for i in range(first, first + (1 << inner))]
        return merkle.root_of(hashes)


def is_recent(micros: int, max_age: float) -> bool:
    return abs(time.time() - micros / 1e6) <= max_age


def _tile_path(level: str, index: int, width: int) -> str:
    *groups, last = (group.zfill(3) for group in f"{index:,}".split(","))
    partial = f".p/{width}" if width < _TILE_WIDTH else ""
    return f"/tile/{level}/{''.join(f'x{group}/' for group in groups)}{last}{partial}"
