"""Proves the outcome that a call has recorded itself.

See "What a client proves" in docs/reference/format/transfer.md. The entries are checked like a
batch of the record, the data and the adds, with the salt as its idempotency key.
"""

from hashlib import sha256

from ._accounts import read_terms
from ._add_checks import read_balance
from ._attached import Attached
from ._errors import VerificationError, require
from ._operations import Operation, Put
from ._own_writes import Pending
from ._proofs.record import PUT
from ._reads import Reads
from ._results import DeclineReason, Receipt, TransferResult
from ._transfer_declines import is_explained, list_likely_openings
from ._transfer_parser import RECORD_TYPE, TransferRecord, is_early_void, parse_value
from ._transfer_records import TransferRequest, get_swept
from ._transfer_wire import Decision
from ._write_checks import WriteChecks


class _PutRecord(Put):
    """The put of a record. Its fields are valid, and checking them would slow down a payment."""

    __slots__ = ()

    def __init__(self, key: bytes, value: bytes) -> None:
        Operation.__init__(self, key, if_absent=True)
        self.value, self.content_type, self.no_subject = value, RECORD_TYPE, True


class TransferChecks:
    """`reads` reads balances back, and does not verify them. Safe for concurrent use."""

    def __init__(self, writes: WriteChecks, reads: Reads) -> None:
        self._writes = writes
        self._reads = reads

    async def prove(
        self, request: TransferRequest, write: Pending, decision: Decision, attached: Attached
    ) -> TransferResult:
        """Return the result of a decision that has a record, or raise the error of its proof."""
        value = decision.record or b""
        key, adds, record = request.record_key, request.adds, None
        if not request.is_plainly_applied_by(value):
            record = _parse_own_record(request, value)
            key = request.key if is_early_void(record) else key
            adds = request.list_made_adds(record)

        outcome = record.outcome if record else "applied"
        require(decision.outcome == outcome, "the record has another outcome than the result")
        require(len(decision.balances) == len(adds), "the result lacks the balances of the adds")

        ops: list[Operation] = [_PutRecord(key, value)]
        if request.subject:
            data = request.wrapped_data
            ops.append(
                Put(
                    request.data_key, data, content_type="application/json", subject=request.subject
                )
            )
        ops += adds

        claimed = Receipt(decision.seq, decision.time, len(ops), balances=decision.balances)
        receipt = await self._writes.check_batch(write, ops, claimed, attached, prove=True)
        require(not receipt.repeated, "the adds of the transfer do not commit to this request")
        if not record or not record.reason:
            swept = get_swept(record)
            return TransferResult("applied", receipt.seq, receipt.proven, receipt, swept=swept)

        if not is_early_void(record):
            await self._prove_reason(record, record.reason, receipt, attached)
        return TransferResult("declined", receipt.seq, receipt.proven, reason=record.reason)

    async def _prove_reason(
        self, record: TransferRecord, reason: DeclineReason, receipt: Receipt, attached: Attached
    ) -> None:
        assert receipt.proven
        keys, under = [reason.key.encode()], receipt.proven.checkpoint
        [version], _ = await attached.prove_before(keys, receipt.seq, under)

        opening = None
        if version and version.op == PUT:
            require(reason.code != "key_not_found", "the account that was not found exists")

            # A balance that the version's hash confirms needs no request.
            likely = list_likely_openings(reason, record.adds)
            confirmed = (n for n in likely if sha256(b"%d" % n).digest() == version.digest)
            opening = await read_balance(self._reads, version, next(confirmed, 0))
            require(opening is not None, "the account of the decline holds no integer")

        is_true = is_explained(reason, record.adds, opening, read_terms(version))
        require(is_true, "the account's proven state does not explain the decline")


def _parse_own_record(request: TransferRequest, value: bytes) -> TransferRecord:
    record = parse_value(value)
    if not record or record.restored or not request.is_exact(record):
        raise VerificationError("the transfer's record does not match the request")
    return record
