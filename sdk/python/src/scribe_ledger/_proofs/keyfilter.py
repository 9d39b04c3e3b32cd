"""Key filters, which prove that a segment has no version of a key."""

import re
from hashlib import sha256
from typing import NamedTuple

from .._errors import require
from . import merkle
from .chain import Segment
from .record import DELETE, Record

_ENTRIES_PER_BLOCK = 32
_RECORD_KEY = re.compile(
    rb"scribe-filter/([0-9a-f]{16})-([0-9a-f]{16})/([0-9a-f]{64})/([0-9a-f]{64})"
)


class FilterRecord(NamedTuple):
    segment: tuple[int, int, bytes]  # its Segment.identity
    root: bytes


class ShownFilter(NamedTuple):
    """Some blocks of a filter that has `size` blocks."""

    size: int
    blocks: dict[int, bytes]

    def excludes(self, key: bytes) -> bool:
        digest = sha256(b"\x02" + key).digest()
        block = self.blocks.get(int.from_bytes(digest[:4], "big") % self.size)
        bits = enumerate(digest[4:12])
        return block is not None and not all(
            block[8 * i + x // 8 % 8] >> x % 8 & 1 for i, x in bits
        )


def parse_filter_record(record: Record) -> FilterRecord | None:
    if record.op != DELETE or record.principal != b":filter":
        return None
    if not (match := _RECORD_KEY.fullmatch(record.key)) or int(match[2], 16) >= record.seq:
        return None
    segment = int(match[1], 16), int(match[2], 16), bytes.fromhex(match[3].decode())
    return FilterRecord(segment, bytes.fromhex(match[4].decode()))


def check_blocks(
    segment: Segment, recorded: FilterRecord | None, blocks: dict[int, bytes], hashes: list[bytes]
) -> ShownFilter:
    root = recorded.root if recorded and recorded.segment == segment.identity else b""
    require(root, "a part does not name the record of its filter")
    count, leaves = -(-segment.size // _ENTRIES_PER_BLOCK), map(merkle.leaf_hash, blocks.values())
    merkle.check_multi(list(leaves), list(blocks), count, hashes, root)
    return ShownFilter(count, blocks)
