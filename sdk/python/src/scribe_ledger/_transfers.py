"""Decides transfers in their order: see "Lists" in docs/reference/format/transfer.md.

A single call is a list of one. The numbers of the steps are those of that section.
"""

from collections.abc import Iterator, Sequence

from ._encoding import decode_key, encode_key
from ._errors import (
    AddRejectedError,
    ClosedError,
    ConditionFailedError,
    InconclusiveError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    UnavailableError,
    VerificationError,
    transfer_unknown,
)
from ._list_wire import ListSize
from ._operations import Add, Operation
from ._outage import Outage
from ._results import DeclineReason, Receipt, TransferResult
from ._transfer_outcomes import Outcomes
from ._transfer_parser import VOIDED
from ._transfer_records import TransferRequest
from ._write_lists import ListedBatch, WriteLists

MAX_TRANSFERS = 10_000

type _Round = dict[TransferRequest, ListedBatch]
type _Declines = dict[TransferRequest, DeclineReason]


class Transfers:
    """The transfers of one call. Each step handles all transfers of a round that reach it."""

    def __init__(
        self, outcomes: Outcomes, lists: WriteLists, requests: Sequence[TransferRequest]
    ) -> None:
        self._outcomes = outcomes
        self._lists = lists
        self._outage = Outage()
        self._results: dict[TransferRequest, TransferResult] = {}
        self._indexes: dict[TransferRequest, int] = {}  # in the list
        self._by_key: dict[bytes, list[TransferRequest]] = {}  # a transfer and its repetitions
        self._first_unknown: dict[bytes, int] = {}  # the index of such a transfer, by account
        for index, request in enumerate(requests):
            self._indexes[request] = index
            self._by_key.setdefault(request.key, []).append(request)

    async def run(self) -> list[TransferResult]:
        """Return the result of each request. A failure is the result "unknown"."""
        self._lists.check_open()
        try:
            await self._run_rounds()
        except ClosedError as error:
            # Raising this would hide that the call may have applied transfers.
            unknown = TransferResult("unknown", error=transfer_unknown(error))
            return [self._results.get(request, unknown) for request in self._indexes]
        return [self._results[request] for request in self._indexes]

    async def run_one(self) -> TransferResult:
        """Return the result of the only request, or raise its error."""
        [result] = await self.run()
        if result.error:
            raise result.error
        return result

    async def _run_rounds(self) -> None:
        for batches in self._split():
            await self._run_round(batches)
        if len(self._results) < len(self._indexes):
            repetitions = [request for request in self._indexes if request not in self._results]
            await self._read_outcomes(repetitions)

    def _split(self) -> Iterator[_Round]:
        """Yield the rounds. A transfer that exceeds the limits of a list has its own."""
        batches: _Round = {}
        size = ListSize()
        records: set[bytes] = set()
        for request, *_ in self._by_key.values():
            batch = self._lists.begin(
                request.build_batch(VOIDED if request.is_early_void else None)
            )
            fits = size.can_add(len(batch.item), len(batch.ops))
            # An add must not take the key under which a decline is yet to be recorded.
            if batches and not (fits and records.isdisjoint(request.accounts)):
                yield batches
                batches, size, records = {}, ListSize(), set()
            batches[request] = batch
            size.add(len(batch.item), len(batch.ops))
            records.update(request.keys)
        if batches:
            yield batches

    async def _run_round(self, batches: _Round) -> None:
        if with_subject := [request for request in batches if request.subject]:
            await self._skip_recorded(with_subject)
            batches = {r: batch for r, batch in batches.items() if r not in self._results}
        await self._lists.send_once(list(batches.values()), self._outage)
        if any(batch.rejection for batch in batches.values()):
            await self._settle_rejections(batches)
        recorded, declines = await self._finish_batches(batches)
        if recorded:
            await self._read_outcomes(recorded)
        if declines:
            await self._record_declines(declines)

    async def _skip_recorded(self, requests: list[TransferRequest]) -> None:
        """Step 1. A redelivery must not send erased data again."""
        outcomes = await self._outcomes.read(requests, self._outage)
        for request, found in outcomes.items():
            if isinstance(found, ScribeError):
                self._fail(request, found)
            elif found:
                self._set_result(request, found)

    async def _settle_rejections(self, batches: _Round) -> None:
        """Step 3. A rejection that does not settle its transfer leaves a new batch to send."""
        justified = await self._lists.select_justified(list(batches.values()), self._outage)
        unsettled: set[bytes] = set()  # accounts
        for request, batch in batches.items():
            rejection = batch.rejection
            if rejection and batch in justified and rejection.account not in unsettled:
                batch.result = rejection.error
            if batch.result:
                continue
            unsettled.update(request.accounts)
            if rejection:
                batches[request] = self._lists.begin(batch.ops)

    async def _finish_batches(self, batches: _Round) -> tuple[list[TransferRequest], _Declines]:
        """Step 4. Return the transfers whose record exists, and those to decline."""
        recorded = []
        declines = {}
        for request, batch in batches.items():
            if not batch.result:
                await self._lists.send_alone(batch, self._outage)
            result = batch.result
            assert result
            if isinstance(result, Receipt):
                self._accept_receipt(request, result)
            elif _is_record_taken(result):
                recorded.append(request)
            elif not request.is_closing and (reason := _find_decline(result, batch.ops)):
                declines[request] = reason
            elif _may_be_applied(result):
                self._fail(request, transfer_unknown(result))
            else:
                self._fail(request, result)
        return recorded, declines

    def _accept_receipt(self, request: TransferRequest, receipt: Receipt) -> None:
        if receipt.repeated:
            # No earlier request has had the batch's idempotency key.
            cause = VerificationError("the adds of the transfer do not commit to this request")
            self._fail(request, transfer_unknown(cause))
            return
        result = TransferResult("applied", receipt.seq, receipt.proven, receipt)
        if request.is_early_void:
            result = TransferResult("declined", receipt.seq, receipt.proven, reason=VOIDED)
        self._results[request] = result

    async def _read_outcomes(self, requests: list[TransferRequest]) -> None:
        """Step 5."""
        outcomes = await self._outcomes.read(requests, self._outage)
        for request, found in outcomes.items():
            if isinstance(found, ScribeError):
                self._fail(request, transfer_unknown(found))
            elif found:
                self._set_result(request, found)
            else:
                # The record was deleted meanwhile, or the rejection was forged.
                cause = InconclusiveError("the server has reported a record that does not exist")
                self._fail(request, transfer_unknown(cause))

    async def _record_declines(self, declines: _Declines) -> None:
        """Step 6."""
        batches: _Round = {}
        for request, reason in declines.items():
            if self._follows_unknown(request, reason):
                self._fail(request, _premature_decline(reason))
            else:
                batches[request] = self._lists.begin(request.build_batch(reason))
        await self._lists.send_once(list(batches.values()), self._outage)
        recorded = []
        for request, batch in batches.items():
            reason = declines[request]
            if not batch.result and not self._follows_unknown(request, reason):
                await self._lists.send_alone(batch, self._outage)
            result = batch.result
            if not result:
                self._fail(request, _premature_decline(reason))
            elif isinstance(result, Receipt):
                declined = TransferResult("declined", result.seq, result.proven, reason=reason)
                self._results[request] = declined
            elif _is_record_taken(result):
                recorded.append(request)
            else:
                self._fail(request, transfer_unknown(result))
        await self._read_outcomes(recorded)

    def _follows_unknown(self, request: TransferRequest, reason: DeclineReason) -> bool:
        """Report whether an earlier transfer with an add to the rejected account is unknown."""
        index = self._indexes[request]
        return self._first_unknown.get(encode_key(reason.key), index) < index

    def _fail(self, request: TransferRequest, error: ScribeError) -> None:
        self._set_result(request, TransferResult("unknown", error=error))

    def _set_result(self, request: TransferRequest, result: TransferResult) -> None:
        """Set a result. If the first transfer of a key is unknown, so are its repetitions."""
        self._results[request] = result
        with_key = self._by_key[request.key]
        if result.outcome != "unknown" or request is not with_key[0]:
            return
        for unknown in with_key:
            self._results[unknown] = result
            index = self._indexes[unknown]
            for account in unknown.accounts:
                self._first_unknown[account] = min(index, self._first_unknown.get(account, index))


def _premature_decline(reason: DeclineReason) -> OutcomeUnknownError:
    problem = f"an earlier transfer of the list may still change {reason.key!r:.200}"
    return transfer_unknown(UnavailableError(problem))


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
