"""Reads the outcomes that earlier calls have recorded: step 4 of a transfer."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from ._consistency import Consistency
from ._errors import ScribeError, transfer_unknown
from ._outage import Outage
from ._reads import Reads
from ._results import Entry, TransferResult
from ._shared_read import SharedRead
from ._transfer_amounts import AmountChecks
from ._transfer_records import TransferRequest
from ._transport import Transport

# The result of a transfer, the error of reading its record, or None if it has no record.
type Recorded = TransferResult | ScribeError | None
type Versions = list[Entry | None]


class Outcomes:
    """Safe for concurrent use."""

    def __init__(self, transport: Transport, reads: Reads, amounts: AmountChecks | None) -> None:
        self._reads = reads
        self._amounts = amounts
        self._records = SharedRead(transport, self._read_records)

    async def read(
        self, requests: list[TransferRequest], outage: Outage
    ) -> dict[TransferRequest, Recorded]:
        versions = await self._records.run([request.keys for request in requests], outage)
        return await self.evaluate(requests, versions, outage)

    async def read_keys(self, keys: list[bytes]) -> Versions:
        """Return the live versions of keys, from one state."""
        [found] = await self._records.run([keys], Outage())
        if isinstance(found, ScribeError):
            raise found
        return found

    async def evaluate(
        self,
        requests: list[TransferRequest],
        versions: Sequence[Versions | ScribeError],
        outage: Outage,
    ) -> dict[TransferRequest, Recorded]:
        """Like `read`, for a caller that has already read the keys of each request."""
        results: dict[TransferRequest, Recorded] = {}
        applied: list[tuple[TransferRequest, Entry, TransferResult]] = []
        for request, found in zip(requests, versions, strict=True):
            if isinstance(found, ScribeError):
                results[request] = found
                continue
            record, *data = found
            if not record:
                results[request] = None
                continue
            result = _compare(request, record, *data)
            results[request] = result
            if result.outcome == "applied_before":
                applied.append((request, record, result))
        if not self._amounts:
            return results
        verdicts = await self._amounts.check([record for _, record, _ in applied], outage)
        for (request, _, result), verdict in zip(applied, verdicts, strict=True):
            if isinstance(verdict, ScribeError):
                results[request] = TransferResult("unknown", error=transfer_unknown(verdict))
            elif not verdict:
                results[request] = replace(result, amounts_unproven=True)
        return results

    async def _read_records(
        self, wanted: list[list[bytes]], consistency: Consistency
    ) -> list[Versions]:
        keys = list(dict.fromkeys(chain.from_iterable(wanted)))
        entries, _ = await self._reads.get_many(keys, None, consistency)
        found = dict(zip(keys, entries, strict=True))
        return [[found[key] for key in group] for group in wanted]


def _compare(request: TransferRequest, record: Entry, data: Entry | None = None) -> TransferResult:
    try:
        outcome, reason = request.compare(record, data)
    except ScribeError as error:
        return TransferResult("unknown", error=transfer_unknown(error))
    if outcome == "conflict":
        return to_conflict(record)
    return TransferResult(outcome, record.seq, record.proven, reason=reason)


def to_conflict(stored: Entry) -> TransferResult:
    existing = None if stored.value is None else stored
    return TransferResult("conflict", stored.seq, stored.proven, existing=existing)
