"""Runs the steps of transfers: see "The call" in docs/reference/format/transfer.md."""

from collections.abc import Sequence

from ._consistency import LINEARIZABLE
from ._encoding import decode_key
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    InconclusiveError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    VerificationError,
    transfer_unknown,
)
from ._operations import Add, Operation
from ._outage import Outage
from ._reads import Reads
from ._results import DeclineReason, Entry, Receipt, TransferResult
from ._transfer_records import TransferRequest
from ._write_lists import WriteLists

MAX_TRANSFERS = 10_000


class Transfers:
    """The transfers of one call. Each step handles all transfers that have reached it."""

    def __init__(self, reads: Reads, lists: WriteLists) -> None:
        self._reads = reads
        self._lists = lists
        self._outage = Outage()
        self._results: dict[TransferRequest, TransferResult] = {}

    async def run(self, requests: Sequence[TransferRequest]) -> list[TransferResult]:
        """Return the result of each request. A failure is the result "unknown"."""
        firsts: dict[bytes, TransferRequest] = {}
        repeats = []
        for request in requests:
            if firsts.setdefault(request.key, request) is not request:
                repeats.append(request)
        await self._run_steps(list(firsts.values()))
        if repeats:
            # In the same list, a repeat could take the key before the first decline is recorded.
            await self._run_steps(repeats)
        return [self._results[request] for request in requests]

    async def _run_steps(self, requests: list[TransferRequest]) -> None:
        await self._skip_recorded([request for request in requests if request.subject])
        declines = await self._apply(self._select_open(requests))
        await self._record_declines(declines)
        await self._read_outcomes(self._select_open(requests))

    def _select_open(self, requests: list[TransferRequest]) -> list[TransferRequest]:
        return [request for request in requests if request not in self._results]

    async def _skip_recorded(self, requests: list[TransferRequest]) -> None:
        """Step 1. A redelivery must not send erased data again."""
        for request, found in await self._read(requests):
            if isinstance(found, ScribeError):
                self._fail(request, found)
            else:
                self._compare(request, found)

    async def _apply(self, requests: list[TransferRequest]) -> dict[TransferRequest, DeclineReason]:
        """Step 2. Return the transfers to decline."""
        batches = [request.build_batch(None) for request in requests]
        results = await self._lists.send(batches, self._outage)
        declines = {}
        for request, ops, result in zip(requests, batches, results, strict=True):
            if isinstance(result, Receipt):
                self._accept_receipt(request, result)
            elif reason := _find_decline(result, ops):
                declines[request] = reason
            elif _may_be_applied(result):
                self._fail(request, transfer_unknown(result))
            elif not _is_record_taken(result):
                self._fail(request, result)
        return declines

    def _accept_receipt(self, request: TransferRequest, receipt: Receipt) -> None:
        if receipt.repeated:
            # No earlier request has had the batch's idempotency key.
            cause = VerificationError("the adds of the transfer do not commit to this request")
            self._fail(request, transfer_unknown(cause))
            return
        self._results[request] = TransferResult("applied", receipt.seq, receipt.proven, receipt)

    async def _record_declines(self, declines: dict[TransferRequest, DeclineReason]) -> None:
        """Step 3."""
        batches = [request.build_batch(reason) for request, reason in declines.items()]
        results = await self._lists.send(batches, self._outage)
        for (request, reason), result in zip(declines.items(), results, strict=True):
            if isinstance(result, Receipt):
                declined = TransferResult("declined", result.seq, result.proven, reason=reason)
                self._results[request] = declined
            elif not _is_record_taken(result):
                self._fail(request, transfer_unknown(result))

    async def _read_outcomes(self, requests: list[TransferRequest]) -> None:
        """Step 4."""
        for request, found in await self._read(requests):
            if isinstance(found, ScribeError):
                self._fail(request, transfer_unknown(found))
            elif found[0]:
                self._compare(request, found)
            else:
                # The record was deleted meanwhile, or the rejection was forged.
                cause = InconclusiveError("the server has reported a record that does not exist")
                self._fail(request, transfer_unknown(cause))

    def _compare(self, request: TransferRequest, found: list[Entry | None]) -> None:
        """Set the result of a transfer from the versions of its keys, if it has a record."""
        record, *data = found
        if not record:
            return
        try:
            outcome, reason = request.compare(record, *data)
        except ScribeError as error:
            self._fail(request, transfer_unknown(error))
            return
        existing = record if outcome == "conflict" and record.value is not None else None
        self._results[request] = TransferResult(
            outcome, record.seq, record.proven, reason=reason, existing=existing
        )

    async def _read(
        self, requests: list[TransferRequest]
    ) -> list[tuple[TransferRequest, list[Entry | None] | ScribeError]]:
        """Return each request with the versions of its keys, or with the reason for their lack."""
        if not requests:
            return []
        keys = list(dict.fromkeys(key for request in requests for key in request.keys))
        try:
            self._outage.check()
            entries, _ = await self._reads.get_many(keys, None, LINEARIZABLE)
        except ScribeError as error:
            self._outage.observe(error)
            if self._outage.cause or len(requests) == 1:
                return [(request, error) for request in requests]
            # One key, such as a forbidden one, must not fail the other transfers.
            half = len(requests) // 2
            return await self._read(requests[:half]) + await self._read(requests[half:])
        found = dict(zip(keys, entries, strict=True))
        return [(request, [found[key] for key in request.keys]) for request in requests]

    def _fail(self, request: TransferRequest, error: ScribeError) -> None:
        self._results[request] = TransferResult("unknown", error=error)


def _is_record_taken(error: ScribeError) -> bool:
    """Report whether a batch was rejected because its first operation found a record."""
    return isinstance(error, ConditionFailedError) and not error.op_index


def _find_decline(error: ScribeError, ops: Sequence[Operation]) -> DeclineReason | None:
    """Return the reason if the rejection of a batch declines its transfer."""
    if not isinstance(error, AddRejectedError | ConditionFailedError):
        return None
    index = error.op_index or 0
    if not 0 <= index < len(ops) or not isinstance(ops[index], Add):
        return None
    key = decode_key(ops[index].key)
    if isinstance(error, ConditionFailedError):
        return DeclineReason("key_not_found", key)
    if error.code == "bound_violated":
        return DeclineReason("bound_violated", key, error.balance)
    if error.code == "integer_overflow":
        return DeclineReason("integer_overflow", key, error.balance)
    return None


def _may_be_applied(error: ScribeError) -> bool:
    """The idempotency key is new, so a mismatch means that an altered attempt was applied."""
    is_mismatch = isinstance(error, ServerError) and error.code == "idempotency_mismatch"
    return is_mismatch or isinstance(error, OutcomeUnknownError)
