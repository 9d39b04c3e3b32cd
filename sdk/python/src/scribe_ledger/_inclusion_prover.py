"""Proves that one version of a key is in the ledger."""

from ._consistency import Consistency
from ._proof_fetcher import ProofFetcher
from ._proofs.inclusion import check_inclusion, check_requested
from ._proofs.record import Record
from ._records import Records
from ._results import Checkpoint
from ._retired import repeat_if_retired
from ._trust import Trust


class InclusionProver:
    def __init__(self, fetcher: ProofFetcher, trust: Trust, records: Records) -> None:
        self._fetcher = fetcher
        self._trust = trust
        self._records = records

    @repeat_if_retired
    async def prove(
        self, key: bytes, seq: int, consistency: Consistency
    ) -> tuple[Record, Checkpoint]:
        body = await self._fetcher.fetch("/verify/", consistency, key, {"seq": seq})
        record, checkpoint = check_inclusion(body)
        check_requested(record, key, seq)
        await self._trust.accept(checkpoint, consistency)
        self._records.remember(record)
        return record, checkpoint
