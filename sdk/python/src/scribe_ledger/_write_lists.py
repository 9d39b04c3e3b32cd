"""Sends independent batches in lists, whose writes share one request and one proof.

The ledger identifies a listed batch like the request that it stands for. A list is therefore sent
only once: a batch without a final result is sent again alone, with the same idempotency key.
"""

from collections.abc import Iterator, Sequence

from . import _list_wire
from ._attached import Attached
from ._calls import REJECTIONS_HEADER, Call
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    InconclusiveError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    VerificationError,
    outcome_unknown,
)
from ._operations import Operation, encode_batch
from ._outage import Outage
from ._own_writes import Pending
from ._proof_fetcher import MAX_PROOF_BYTES
from ._results import Receipt
from ._transport import may_be_applied
from ._wire import Request, build_target
from ._writes import Writes, generate_idempotency_key, name_rejected_add, parse_batch_receipt

# A node attaches no state proof for more keys.
_MAX_OPERATIONS = 1000


class _Batch:
    """A batch with a generated idempotency key. It has no result until that is final."""

    __slots__ = ("call", "item", "ops", "result", "write")

    def __init__(self, ops: Sequence[Operation], write: Pending) -> None:
        self.ops = ops
        self.write = write
        self.call = Call(write.idempotency_key, is_new_key=True, rejections=0)
        self.item = b""  # its encoding in a list
        self.result: Receipt | ScribeError | None = None

    def fail(self, error: ScribeError, outage: Outage) -> None:
        """Set an error as the result. It is definite only if no attempt can have been applied."""
        outage.observe(error)
        is_final = isinstance(error, ServerError) and error.final
        if self.call.may_be_applied and not is_final and not isinstance(error, OutcomeUnknownError):
            unknown = outcome_unknown(error, self.call.key)
            unknown.__cause__ = error
            error = unknown
        self.result = error


class WriteLists:
    """A verifying client proves every batch. Safe for concurrent use."""

    def __init__(self, writes: Writes) -> None:
        self._writes = writes
        self._checks = writes.checks
        self._transport = writes.transport

    async def send(
        self, batches: Sequence[Sequence[Operation]], outage: Outage
    ) -> list[Receipt | ScribeError]:
        """Return the receipt or the error of each batch. No batch may have a check."""
        results: list[Receipt | ScribeError] = []
        if not batches:
            return results
        for listed in self._split(batches):
            if len(listed) > 1 and not outage.cause:
                await self._send_list(listed, outage)
            for batch in listed:
                if not batch.result:
                    await self._send_alone(batch, outage)
                assert batch.result
                results.append(batch.result)
        return results

    def _split(self, batches: Sequence[Sequence[Operation]]) -> Iterator[list[_Batch]]:
        """Yield lists within the limits. A batch that exceeds them has a list of its own."""
        [retention] = self._transport.retention_header().values()
        listed: list[_Batch] = []
        size = count = 0
        for ops in batches:
            key = generate_idempotency_key()
            batch = _Batch(ops, self._writes.begin_write(key, may_repeat=False))
            if len(batches) > 1:
                batch.item = _list_wire.encode_batch(encode_batch(ops), key, retention)
            size += len(batch.item)
            count += len(ops)
            is_too_large = size > _list_wire.MAX_BYTES or count > _MAX_OPERATIONS
            if listed and (is_too_large or len(listed) == _list_wire.MAX_WRITES):
                yield listed
                listed, size, count = [], len(batch.item), len(ops)
            listed.append(batch)
        if listed:
            yield listed

    async def _send_alone(self, batch: _Batch, outage: Outage) -> None:
        try:
            outage.check()
            batch.result = await self._writes.send_batch(
                batch.call, batch.write, batch.ops, prove=bool(self._checks)
            )
        except ScribeError as error:
            batch.fail(error, outage)

    async def _send_list(self, listed: list[_Batch], outage: Outage) -> None:
        """Send a list, and set the results that are final."""
        attached = self._checks.attach() if self._checks else None
        try:
            request = await self._build_request(listed, attached)
        except ScribeError as error:
            outage.observe(error)
            return
        try:
            response = await self._transport.send_write_once(request)
            results = _list_wire.parse_results(response, len(listed), has_proofs=bool(attached))
        except ScribeError:
            for batch in listed:
                batch.call.may_be_applied = request.may_be_applied
            return
        receipts, problems = [], []
        for batch, item in zip(listed, results.items, strict=True):
            if isinstance(item, ServerError):
                batch.call.may_be_applied = may_be_applied(item)
                problems.append((batch, item))
            else:
                batch.call.may_be_applied = True
                receipts.append((batch, item))
        try:
            if attached:
                await attached.receive_list(results.answer, results.state)
        except ScribeError as error:
            for batch, _ in receipts:
                batch.fail(error, outage)
        else:
            for batch, document in receipts:
                await self._accept_receipt(batch, document, attached, outage)
        for batch, problem in problems:
            await self._accept_problem(batch, problem, outage)

    async def _build_request(self, listed: list[_Batch], attached: Attached | None) -> Request:
        ops = [op for batch in listed for op in batch.ops]
        params = await attached.request(ops, True, "entries") if attached else None
        headers = {"Content-Type": _list_wire.MEDIA_TYPE, REJECTIONS_HEADER: "0"}
        return Request(
            "POST",
            build_target("/v1/stream", params=params),
            headers | self._writes.commit_header,
            b"".join(batch.item for batch in listed),
            MAX_PROOF_BYTES,
            is_write=True,
            is_proven=bool(attached),
        )

    async def _accept_receipt(
        self, batch: _Batch, document: bytes, attached: Attached | None, outage: Outage
    ) -> None:
        try:
            outage.check()
            receipt, fields = parse_batch_receipt(document, batch.ops)
            if self._checks and attached:
                can_commit = fields.get("cannot_commit") is not True
                receipt = await self._checks.check_batch(
                    batch.write, batch.ops, receipt, attached, prove=True, can_commit=can_commit
                )
            batch.result = receipt
        except ScribeError as error:
            batch.fail(error, outage)

    async def _accept_problem(self, batch: _Batch, problem: ServerError, outage: Outage) -> None:
        """Set a rejection as the result, if it is about a key whose proven state explains it."""
        if not isinstance(problem, AddRejectedError | ConditionFailedError) or outage.cause:
            # The problem may be temporary, or caused by another write of the list.
            return
        batch.call.count_rejection(problem)
        name_rejected_add(problem, batch.ops)
        try:
            if not self._checks or await self._checks.is_justified(problem, batch.ops, None):
                batch.result = problem
        except (VerificationError, InconclusiveError) as error:
            batch.call.may_be_applied = True  # A server that lies may have applied the batch.
            batch.fail(error, outage)
        except ScribeError as error:
            batch.fail(error, outage)
