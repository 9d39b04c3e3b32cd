"""Proves that the entries which a server claims to have appended are those that were requested."""

from collections.abc import Sequence
from datetime import datetime
from hashlib import sha256
from itertools import batched
from typing import NamedTuple

from ._answers import Answers
from ._balances import Sum, is_uncommitted
from ._consistency import LINEARIZABLE
from ._encoding import to_micros
from ._errors import ErasedError, VerificationError, require
from ._operations import Operation
from ._proof_choice import INCLUSION
from ._proofs.answer import MAX_INCLUDED, Included
from ._proofs.record import DELETE, PUT, Record, compute_leaf
from ._reads import Reads
from ._results import Checkpoint, Entry
from ._streams import Spool
from ._subjects import Subjects
from ._values import check_read

_MISMATCH = "an entry does not match the request"


class Appended(NamedTuple):
    """A put or delete, with the entry that its receipt names. A spool replaces the value."""

    op: Operation
    seq: int
    time: datetime
    spool: Spool | None = None
    is_claimed_encrypted: bool = False

    @property
    def is_encrypted(self) -> bool:
        """Whether the put has a subject, or has inherited one according to its receipt."""
        return bool(self.op.subject) or (self.is_claimed_encrypted and self.op.can_inherit)

    @property
    def size(self) -> int:
        return self.spool.size if self.spool else len(self.op.value)

    @property
    def digest(self) -> bytes:
        return (self.spool.hash if self.spool else sha256(self.op.value)).digest()

    def check_value(self, value: bytes, subject: str | None) -> None:
        is_same = self.op.subject in (None, subject) and sha256(value).digest() == self.digest
        require(is_same, _MISMATCH)

    def compute_leaf(self, principal: bytes) -> bytes:
        """Return the leaf hash of a write that is stored as requested, without encryption."""
        op, micros = self.op, to_micros(self.time)
        kind = PUT if op.kind == "put" else DELETE
        fields = op.key, op.content_type.encode(), principal, self.size, self.digest
        return compute_leaf(kind, self.seq, micros, *fields)

    def is_stored_in(self, record: Record, *, is_encrypted: bool = False) -> bool:
        """Report whether record is the write's. That of an add may commit only to its request."""
        op = self.op
        kind = PUT if op.kind == "put" else DELETE
        requested = kind, self.seq, to_micros(self.time), op.key, self.size
        if (record.op, record.seq, record.micros, record.key, record.size) != requested:
            return False
        if is_encrypted:
            # The server chooses the envelope and the ciphertext, so the caller checks the value.
            return bool(record.envelope)
        if isinstance(op, Sum):
            has_type = op.is_committed_by(record.content_type) or is_uncommitted(
                record.content_type
            )
        else:
            has_type = record.content_type == op.content_type.encode()
        return has_type and record.digest == self.digest


def _find_records(writes: Sequence[Appended], shown: Included) -> list[Record]:
    return [shown.records[write.seq] for write in writes if write.seq in shown.records]


class AppendedChecks:
    """`reads` reads encrypted values back, and does not verify them."""

    def __init__(self, answers: Answers, reads: Reads, subjects: Subjects) -> None:
        self._answers = answers
        self._reads = reads
        self._subjects = subjects

    async def prove(self, writes: list[Appended], shown: Included | None) -> list[Record]:
        """Return the proven records of writes. Ask for them unless their receipt shows them."""
        records: list[Record] = []
        for some in batched(writes, MAX_INCLUDED, strict=False):
            found = _find_records(some, shown) if shown else []
            if not shown or len(found) < len(some):
                shown = await self._answers.fetch(sorted({write.seq for write in some}))
                found = _find_records(some, shown)
                require(len(found) == len(some), "the ledger lacks an entry of the receipt")
            await self.check(some, found, shown.checkpoint, shown)
            records += found
        return records

    async def check(
        self,
        writes: Sequence[Appended],
        records: list[Record],
        under: Checkpoint,
        shown: Included | None,
    ) -> None:
        """Check the proven records of writes.

        Only the salt shows what an encrypted value's record commits to, so the value is shown or
        read back.
        """
        encrypted = []
        for write, record in zip(writes, records, strict=True):
            is_encrypted = write.is_encrypted or (write.op.can_inherit and bool(record.envelope))
            if is_encrypted:
                require(
                    record.envelope,
                    "the value was stored without its subject, and cannot be erased",
                )
                require(record.plain_type == write.op.content_type.encode(), _MISMATCH)
                if shown and (opened := shown.open(record)):
                    write.check_value(opened[0], opened[1].name)
                else:
                    encrypted.append((write, record))
            require(write.is_stored_in(record, is_encrypted=is_encrypted), _MISMATCH)
        if not encrypted:
            return
        newest: list[Entry | None] = [None] * len(encrypted)
        if len(encrypted) > 1:
            keys = [record.key for _, record in encrypted]
            last = max(record.seq for record in records)
            newest, _ = await self._reads.get_many(keys, last, LINEARIZABLE)
        for (write, record), listed in zip(encrypted, newest, strict=True):
            read: Entry | ErasedError | None = listed
            if not listed or listed.seq != record.seq or listed.value is None:
                read = await self._reads.fetch_value(record.key, record.seq, None, LINEARIZABLE)
            if not read:
                raise VerificationError(f"the server withholds the value of entry {record.seq}")
            proven = INCLUSION.to_proven(under)
            entry = await check_read(self._subjects, read, None, record, proven, LINEARIZABLE)
            if entry.value is not None:  # Otherwise it is proven to be erased already.
                write.check_value(entry.value, entry.subject)
