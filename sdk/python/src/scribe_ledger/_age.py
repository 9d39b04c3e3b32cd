"""Enforces max_age: a proven state must have a recent entry."""

from datetime import UTC, datetime, timedelta

from ._consistency import Consistency
from ._errors import StaleError
from ._inclusion_prover import InclusionProver
from ._proof_driver import ProofDriver
from ._reads import Listing, Reads, take
from ._records import Records, is_recent
from ._results import Checkpoint


class AgeCheck:
    def __init__(
        self,
        driver: ProofDriver,
        records: Records,
        inclusions: InclusionProver,
        reads: Reads,
        max_age: float | None,
    ) -> None:
        self._driver = driver
        self._records = records
        self._inclusions = inclusions
        self._reads = reads
        self._max_age = max_age

    async def check(self, under: Checkpoint, size: int, consistency: Consistency) -> None:
        """Check that one of the first size entries is within max_age."""
        max_age = self._max_age
        if max_age is None or self._records.knows_recent(size, max_age):
            return
        if size and await self._has_recent_entry(under, size, max_age, consistency):
            return
        raise StaleError(
            f"the response may be older than {max_age:g} s: the checkpoint of {under.size} entries "
            "has no recent entry; if the ledger is idle, write to it regularly or raise max_age"
        )

    async def _has_recent_entry(
        self, under: Checkpoint, size: int, max_age: float, consistency: Consistency
    ) -> bool:
        if await self._driver.can_read_bundles(consistency):
            [last] = await self._records.read(under, size - 1, size, consistency)
            return is_recent(last.micros, max_age)
        # The last entry may be another tenant's, so the server must name one that is visible.
        since = datetime.now(UTC) - timedelta(seconds=max_age)
        page = Listing(from_time=since, keys_only=True)
        entries = self._reads.entries(b"", 0, None, page, consistency)
        recent = [entry async for entry in take(entries, page.page_size) if entry.seq < size]
        if not recent:
            return False
        record, _ = await self._inclusions.prove(recent[-1].key_bytes, recent[-1].seq, consistency)
        return is_recent(record.micros, max_age)
