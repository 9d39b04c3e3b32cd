"""The encoding of state proofs and their requests: see docs/reference/format/state-proof.md."""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple

from .._encoding import AsOf, KeyRange
from .._errors import VerificationError, require
from .._results import Batch, Checkpoint
from .chain import DESCRIPTOR
from .note import parse_checkpoint
from .record import SEGMENT, Record, parse_record

MEDIA_TYPE = "application/vnd.scribe.state-proof"
MAX_UINT = (1 << 53) - 1
BLOCK_BYTES = 64

_VERSION = 1
_TRUNCATED = "invalid proof: the state proof is truncated"


@dataclass(frozen=True, slots=True)
class Search:
    """Selects documents. Unless empty, `from_` and `to` bound the field after those of `eq`."""

    index: str
    eq: tuple[str, ...]
    from_: str
    to: str
    history: bool


@dataclass(frozen=True, slots=True)
class Question:
    """Asks for keys or a page of one list. A state proof has no times, changes or search."""

    as_of: AsOf = None
    keys: Sequence[bytes] = ()
    range: KeyRange | None = None
    history: bytes = b""
    changes: tuple[KeyRange, int] | None = None  # with the first seq
    search: Search | None = None
    cursor: bytes = b""
    limit: int = 1000
    reverse: bool = False
    values: bool = False
    whole_ledger: bool = False
    befores: Sequence[int] = ()  # for a signed answer: the seq that each key's version must precede
    following: int = 0  # for a state proof: how many entries to show after the state

    @property
    def size(self) -> int | None:
        return self.as_of + 1 if isinstance(self.as_of, int) else None

    @property
    def time(self) -> datetime | None:
        return self.as_of if isinstance(self.as_of, datetime) else None

    @property
    def named_keys(self) -> Sequence[bytes]:
        return [self.history] if self.history else self.keys

    def size_under(self, checkpoint: Checkpoint) -> int:
        return min(checkpoint.size, self.size or checkpoint.size)

    def encode(self, at_least: int, view: bytes) -> bytes:
        flags, span = self.values | self.whole_ledger << 1, self.range
        data = encode(_VERSION, flags, at_least, self.size or 0, view, len(self.keys), *self.keys)
        data += encode(1, self.reverse, span.start, span.end, self.limit) if span else encode(0)
        return data + (encode(1, self.history, self.limit) if self.history else encode(0))


def encode(*fields: int | bytes | str) -> bytes:
    """Encode each number as a `uint`, limited to the greatest one, and the rest as `bytes`."""
    data = bytearray()
    for field in fields:
        item = field.encode() if isinstance(field, str) else field
        number, rest = (min(item, MAX_UINT), b"") if isinstance(item, int) else (len(item), item)
        while number >= 0x80:
            data.append(number & 0x7F | 0x80)
            number >>= 7
        data.append(number)
        data += rest
    return bytes(data)


def encode_runs(seqs: Iterable[int]) -> bytes:
    """Encode ascending seqs."""
    numbers: list[int] = []
    end = 0
    for seq in seqs:
        if numbers and seq == end:
            numbers[-1] += 1
        else:
            numbers += seq - end, 1
        end = seq + 1
    return encode(len(numbers) // 2, *numbers)


class Part(NamedTuple):
    record_seq: int
    leaves: dict[int, Record]  # by ascending ordinal
    hashes: list[bytes]
    blocks: dict[int, bytes]  # by ascending index
    filter_seq: int
    block_hashes: list[bytes]


class ClaimedValue(NamedTuple):
    subject: bytes
    salt: bytes | None
    data: bytes


class Proof:
    """A well-formed response, of which nothing is verified yet."""

    def __init__(self, data: bytes) -> None:
        reader = Reader(data)
        require(reader.take(1)[0] == _VERSION, "the state proof has an unknown version")
        note = reader.take_bytes().decode(errors="surrogateescape")
        self.checkpoint: Checkpoint = parse_checkpoint(note)
        self.consistency = reader.take_hashes()
        self.position = reader.take_bytes().decode(errors="replace")
        self.size, self.sorted = reader.take_uint(), reader.take_uint()
        self.entries = [reader.take_entry() for _ in reader.take_count()]
        self.hashes = reader.take_hashes()
        self.parts = [reader.take_part() for _ in reader.take_count()]
        self.spans = [
            KeyRange(reader.take_bytes(), reader.take_bytes()) for _ in reader.take_count()
        ]
        self.values = dict(reader.take_steps(reader.take_value))
        self._batches = list(reader.take_batches())
        reader.finish()

    def find_batch(self, seq: int) -> Batch | None:
        """Return the batch that the server claims for an entry."""
        i = bisect_right(self._batches, seq, key=lambda batch: batch.first_seq)
        return self._batches[i - 1] if i and seq < self._batches[i - 1].end_seq else None


class Reader:
    def __init__(self, data: bytes) -> None:
        self._data, self._size, self.offset = data, len(data), 0

    def take(self, size: int) -> bytes:
        start, self.offset = self.offset, self.offset + size
        if self.offset > self._size:
            raise VerificationError(_TRUNCATED)
        return self._data[start : self.offset]

    def take_uint(self) -> int:
        data, offset = self._data, self.offset
        try:
            number = data[offset]
            if number < 0x80:  # Most numbers have one byte.
                self.offset = offset + 1
                return number
            number &= 0x7F
            for shift in (7, 14, 21, 28, 35, 42, 49):
                offset += 1
                byte = data[offset]
                number |= (byte & 0x7F) << shift
                if byte < 0x80:
                    break
        except IndexError:
            raise VerificationError(_TRUNCATED) from None
        if 0 < byte < 0x80 and number <= MAX_UINT:
            self.offset = offset + 1
            return number
        raise VerificationError("invalid proof: a number is too large or not in its shortest form")

    def take_count(self) -> range:
        """Take the length of a list. Each element has a byte, so the input bounds the work."""
        return range(self.take_uint())

    def take_bytes(self) -> bytes:
        size = self.take_uint()
        start = self.offset
        self.offset = end = start + size
        if end > self._size:
            raise VerificationError(_TRUNCATED)
        return self._data[start:end]

    def take_list(self, limit: int) -> tuple[bytes, ...]:
        require(len(count := self.take_count()) <= limit, "a list is too long")
        return tuple(self.take_bytes() for _ in count)

    def finish(self) -> None:
        require(self.offset == len(self._data), "the proof has trailing bytes")

    def take_hashes(self) -> list[bytes]:
        data = self.take(32 * self.take_uint())
        return [data[i : i + 32] for i in range(0, len(data), 32)]

    def take_steps[T](self, take_item: Callable[[], T]) -> Iterator[tuple[int, T]]:
        number = -1
        for _ in self.take_count():
            number += self.take_uint() + 1
            yield number, take_item()

    def take_batches(self) -> Iterator[Batch]:
        end = 0
        for _ in self.take_count():
            yield (batch := Batch(end + self.take_uint(), self.take_uint()))
            end = batch.end_seq

    def take_record(self) -> Record:
        return parse_record(self.take_bytes())

    def take_entry(self) -> tuple[Record, bytes]:
        record = parse_record(self.take_bytes())
        return record, self.take(DESCRIPTOR.size) if record.op == SEGMENT else b""

    def take_part(self) -> Part:
        seq, leaves = self.take_uint(), dict(self.take_steps(self.take_record))
        hashes, blocks = self.take_hashes(), dict(self.take_steps(lambda: self.take(BLOCK_BYTES)))
        if not blocks:
            return Part(seq, leaves, hashes, blocks, 0, [])
        return Part(seq, leaves, hashes, blocks, self.take_uint(), self.take_hashes())

    def take_value(self) -> ClaimedValue:
        subject = self.take_bytes()
        return ClaimedValue(subject, self.take(32) if subject else None, self.take_bytes())
