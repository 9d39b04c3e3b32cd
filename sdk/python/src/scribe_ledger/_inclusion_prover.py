"""Proves that one version of a key is in the ledger."""

from ._consistency import Consistency
from ._proof_fetcher import MAX_PROOF_BYTES, ProofFetcher
from ._proofs.inclusion import check_inclusion, check_requested
from ._proofs.record import Record
from ._records import Records
from ._results import Checkpoint
from ._retired import repeat_if_retired
from ._trust import Trust
from ._wire import Request, build_target


class InclusionProver:
    def __init__(self, fetcher: ProofFetcher, trust: Trust, records: Records) -> None:
        self._fetcher = fetcher
        self._trust = trust
        self._records = records

    @repeat_if_retired
    async def prove(
        self, key: bytes, seq: int, consistency: Consistency
    ) -> tuple[Record, Checkpoint]:
        target = build_target("/verify/", key, {"seq": seq})
        # Another server has named this version, which the pin may not cover yet.
        request = Request("GET", target, limit=MAX_PROOF_BYTES, least_size=seq + 1)
        response = await self._fetcher.send(request, consistency)
        record, checkpoint = check_inclusion(response.body)
        check_requested(record, key, seq)
        await self._trust.accept(checkpoint, consistency)
        self._records.remember(record)
        return record, checkpoint
