"""Sends independent batches in lists, whose writes share one request and one proof.

The ledger identifies a listed batch like the request that it stands for. A list is therefore sent
only once: a batch without a final result is sent again alone, with the same idempotency key.
"""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from . import _list_wire
from ._attached import Attached
from ._attempts import decide
from ._calls import REJECTIONS_HEADER, Call
from ._combiner import Combiner
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    UnprovenWriteError,
    is_distrust,
    outcome_unknown,
    unproven_write,
)
from ._list_rejections import Rejection, RejectionChecks
from ._operations import Add, Operation, PutOrRead, encode_batch
from ._outage import Outage
from ._own_writes import Pending
from ._proof_fetcher import MAX_PROOF_BYTES
from ._results import Receipt
from ._unproven import is_missing_proof
from ._wire import Request, build_target
from ._writes import Writes, generate_idempotency_key, name_rejected_add, parse_batch_receipt


class ListedBatch:
    """A transfer's batch, with a generated idempotency key. Its result is None until final."""

    __slots__ = ("call", "has_subject", "item", "ops", "rejection", "result", "write")

    def __init__(self, ops: Sequence[Operation], write: Pending, item: bytes) -> None:
        self.ops = ops
        self.has_subject = any(op.subject for op in ops)
        self.write = write
        self.call = Call(write.idempotency_key, is_new_key=True, rejections=0)
        self.call.is_transfer = True
        self.item = item  # its encoding in a list
        self.rejection: Rejection | None = None  # of an add in a list, not proven yet
        self.result: Receipt | ScribeError | None = None

    def fail(self, error: ScribeError, outage: Outage) -> None:
        """Set an error as the result. It is definite only if no attempt can have been applied."""
        outage.observe(error)
        verdict = decide(error, earlier_may_be_applied=True, mismatch_settles=False)
        is_unknown = self.call.may_be_applied and verdict.may_be_applied
        if is_unknown and not isinstance(error, OutcomeUnknownError):
            unknown = outcome_unknown(error, self.call.key)
            unknown.__cause__ = error
            error = unknown
        self.result = error


class _Reply(NamedTuple):
    """What the request of a list has yielded for one batch, which may be nothing."""

    may_be_applied: bool
    item: bytes | ServerError | None = None  # its receipt or its problem
    attached: Attached | None = None
    error: ScribeError | None = None  # of the shared proofs, or of preparing to request them


class WriteLists:
    """A verifying client proves every batch. Safe for concurrent use."""

    def __init__(self, writes: Writes, rejections: RejectionChecks | None) -> None:
        self._writes = writes
        self._checks = writes.checks
        self._rejections = rejections
        self._transport = writes.transport
        [self._retention] = self._transport.retention_header().values()
        # A slow key store delays a whole list, so calls that do not need it have their own lists.
        self._plain = Combiner(self._transport, self._exchange)
        self._encrypted = Combiner(self._transport, self._exchange)

    def check_open(self) -> None:
        self._transport.check_open()

    def begin(self, ops: Sequence[Operation]) -> ListedBatch:
        """Return a batch with a new idempotency key. It must not have a check."""
        key = generate_idempotency_key()
        item = _list_wire.encode_batch(encode_batch(ops), key, self._retention)
        return ListedBatch(ops, self._writes.begin_write(key, may_repeat=False), item)

    async def send_once(self, batches: list[ListedBatch], outage: Outage) -> None:
        """Send batches that fit a list, and set their rejections and the results that are final.

        A single batch shares the request of concurrent calls, or else is sent alone.
        """
        listed = []
        for batch in batches:
            try:
                outage.check(needs_key_store=batch.has_subject)
                listed.append(batch)
            except ScribeError as error:
                batch.fail(error, outage)
        if len(listed) == 1:
            await self._send_combined(listed[0], outage)
        elif listed:
            replies = await self._exchange(listed)
            for batch, reply in zip(listed, replies, strict=True):
                await self._accept_reply(batch, reply, outage)

    async def send_alone(
        self, batch: ListedBatch, outage: Outage, unproven: UnprovenWriteError | None = None
    ) -> None:
        """Send a batch with the client's retries, and set its result."""
        try:
            outage.check(needs_key_store=batch.has_subject)
            batch.result = await self._writes.send_batch(
                batch.call,
                batch.write,
                batch.ops,
                prove=bool(self._checks),
                retries_stores=not outage.has_store_failed,
                unproven=unproven,
            )
        except ScribeError as error:
            batch.fail(error, outage)

    async def select_justified(self, listed: list[ListedBatch], outage: Outage) -> set[ListedBatch]:
        """Return the batches of a list whose rejection the state at their place explains."""
        rejections = _place_rejections(listed)
        if not self._rejections:
            return set(rejections)
        verdicts = await self._rejections.verdicts.run(list(rejections.values()), outage)
        justified = set()
        for batch, verdict in zip(rejections, verdicts, strict=True):
            if verdict is True:
                justified.add(batch)
            elif isinstance(verdict, ScribeError) and (outage.cause or is_distrust(verdict)):
                batch.call.may_be_applied = True  # A server that lies may have applied the batch.
                batch.fail(verdict, outage)
        return justified

    async def _send_combined(self, batch: ListedBatch, outage: Outage) -> None:
        size, operations = len(batch.item), len(batch.ops)
        alone = partial(self.send_alone, batch, outage)
        if not _list_wire.ListSize().can_add(size, operations):
            await alone()
            return
        combiner = self._encrypted if batch.has_subject else self._plain
        reply = await combiner.run(batch, alone, size, operations)
        if reply:
            await self._accept_reply(batch, reply, outage)
        elif not batch.result:
            # The shared request may still be in flight.
            batch.call.may_be_applied = True

    async def _exchange(self, listed: list[ListedBatch]) -> list[_Reply]:
        """Send a list. This changes no batch, because its caller may have continued alone."""
        attached = self._checks.attach() if self._checks else None
        try:
            request = await self._build_request(listed, attached)
        except ScribeError as error:
            return [_Reply(may_be_applied=False, error=error)] * len(listed)
        try:
            response = await self._transport.send_write_once(request)
            results = _list_wire.parse_results(response, len(listed), has_proofs=bool(attached))
        except ScribeError:
            return [_Reply(request.attempts.may_be_applied)] * len(listed)
        failure = None
        try:
            if attached:
                await attached.receive_list(results.answer, results.state)
        except ScribeError as error:
            failure = error
        return [
            _Reply(isinstance(item, bytes) or decide(item).may_be_applied, item, attached, failure)
            for item in results.items
        ]

    async def _accept_reply(self, batch: ListedBatch, reply: _Reply, outage: Outage) -> None:
        batch.call.may_be_applied = reply.may_be_applied
        if isinstance(reply.item, ServerError):
            _accept_problem(batch, reply.item)
        elif reply.item is None:
            if reply.error:
                outage.observe(reply.error)
        elif reply.error:
            await self._resend_or_fail(batch, reply.error, outage)
        else:
            await self._accept_receipt(batch, reply.item, reply.attached, outage)

    async def _build_request(self, listed: list[ListedBatch], attached: Attached | None) -> Request:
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
        self, batch: ListedBatch, document: bytes, attached: Attached | None, outage: Outage
    ) -> None:
        try:
            outage.check()
            receipt, _ = parse_batch_receipt(document, batch.ops)
            if self._checks and attached:
                receipt = await self._checks.check_batch(
                    batch.write, batch.ops, receipt, attached, prove=True
                )
            batch.result = receipt
        except ScribeError as error:
            await self._resend_or_fail(batch, error, outage)

    async def _resend_or_fail(self, batch: ListedBatch, error: ScribeError, outage: Outage) -> None:
        """Handle the failed proof of a batch that has a receipt."""
        if outage.cause or not is_missing_proof(error):
            batch.fail(error, outage)
        elif self._transport.can_retry:
            await self.send_alone(batch, outage, unproven_write(error, batch.call.key))
        else:
            batch.fail(unproven_write(error, batch.call.key), outage)


def _accept_problem(batch: ListedBatch, problem: ServerError) -> None:
    if not isinstance(problem, AddRejectedError | ConditionFailedError):
        # The problem may be temporary, or caused by another write of the list.
        return
    batch.call.count_rejection(problem)
    name_rejected_add(problem, batch.ops)
    index = problem.op_index or 0
    op = batch.ops[index] if 0 <= index < len(batch.ops) else None
    if isinstance(op, Add):
        batch.rejection = Rejection(problem, batch.ops[: index + 1])
    elif isinstance(op, PutOrRead) and isinstance(problem, ConditionFailedError):
        batch.result = problem


def _place_rejections(listed: list[ListedBatch]) -> dict[ListedBatch, Rejection]:
    """Place each rejection before the next receipt, or else after the last one."""
    receipts = [batch.result for batch in listed if isinstance(batch.result, Receipt)]
    size = receipts[-1].seq + receipts[-1].count if receipts else None
    rejections = {}
    for batch in reversed(listed):
        if isinstance(batch.result, Receipt):
            size = batch.result.seq
        elif batch.rejection:
            rejections[batch] = batch.rejection._replace(size=size)
    return rejections
