"""Bulk writes."""

import inspect
import json
from collections.abc import Callable
from types import TracebackType
from typing import Any

from ._encoding import Key, Value, decode_key
from ._errors import (
    ConditionFailedError,
    NotFoundError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    UnavailableError,
    VerificationError,
    outcome_unknown,
)
from ._operations import NO_JSON, Delete, Operation, Put, encode_fields, has_condition
from ._own_writes import Pending
from ._results import Receipt
from ._wire import Request, Response, parse_failure, parsing
from ._write_checks import Claim, parse_claim
from ._writes import INHERIT_HEADER, Writes, generate_idempotency_key, unjustified

OnResult = Callable[[str, Receipt | ServerError], object]

_MAX_OPS = 4096
_MAX_BYTES = 4 << 20
_MAX_VALUE_BYTES = 47 << 20  # In base64, it fits the 64 MiB of a line.


class AsyncWriter:
    """Writes many operations in few requests. Each succeeds or fails independently, in order.

    An operation is durable after the next flush, which happens when the buffer is full and at the
    end of a `with` block. If a flush fails, the writer keeps the operations, and flushing again
    applies none of them twice. A writer is for one thread or task at a time.
    """

    def __init__(self, writes: Writes, on_result: OnResult | None) -> None:
        if inspect.iscoroutinefunction(on_result):
            raise TypeError("on_result cannot be an async function; pass a plain function")
        self._writes, self._on_result = writes, on_result
        self._name, self._count = generate_idempotency_key(), 0
        self._is_flushing = self._has_ended = False
        self._clear()

    async def __aenter__(self) -> "AsyncWriter":
        self._has_ended = False
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        """Flush, as a file does, unless the block was cancelled or the ledger is unreachable."""
        self._has_ended = True
        is_down = isinstance(error, UnavailableError | OutcomeUnknownError)
        if isinstance(error, Exception | None) and not is_down:
            await self.flush()

    async def put(
        self,
        key: Key,
        value: Value | None = None,
        *,
        json: Any = NO_JSON,
        content_type: str | None = None,
        subject: str | None = None,
        no_subject: bool = False,
        if_seq: int | str | None = None,
        if_absent: bool = False,
    ) -> None:
        """Add a put. If this first flushes earlier operations and that fails, it is not added."""
        await self._add(
            Put(
                key,
                value,
                json=json,
                content_type=content_type,
                subject=subject,
                no_subject=no_subject,
                if_seq=if_seq,
                if_absent=if_absent,
            )
        )

    async def delete(self, key: Key, *, if_seq: int | str | None = None) -> None:
        """Add a delete, like `put`."""
        await self._add(Delete(key, if_seq=if_seq))

    async def flush(self) -> None:
        """Return once every operation is durable or rejected, and report the results."""
        self._check_idle()
        if not (ops := self._ops):
            return
        self._is_flushing = True
        try:
            results = await self._send()
            await self._check(results)
        except OutcomeUnknownError:
            self._may_be_applied = True
            raise
        except ScribeError as error:
            if not self._may_be_applied:
                raise
            raise outcome_unknown(error, None) from error
        except BaseException:  # for example, a cancellation
            self._may_be_applied = True
            raise
        finally:
            self._is_flushing = False
        self._clear()
        for op, result in zip(ops, results, strict=True):
            if self._on_result:
                reported = Receipt(result.seq, result.time) if isinstance(result, Claim) else result
                self._on_result(decode_key(op.key), reported)
            elif isinstance(result, ServerError):
                result.args = (f"cannot {op.kind} {decode_key(op.key)!r:.200}: {result}",)
                raise result

    async def _add(self, op: Operation) -> None:
        self._check_idle()
        if self._has_ended:
            raise RuntimeError("the writer's with block has ended; write inside the block")
        if len(op.value) > _MAX_VALUE_BYTES:
            raise ValueError("a writer accepts values of up to 47 MiB; use put_stream")
        is_full = len(self._ops) == _MAX_OPS or len(self._body) + len(op.value) > _MAX_BYTES
        if is_full or op.key in self._guarded:
            await self.flush()
        self._count += 1
        key = f"{self._name}-{self._count:x}"
        self._body += b'{%b,"idempotency_key":"%b"}\n' % (encode_fields(op), key.encode())
        self._ops.append(op)
        self._keys.append(key)
        if op.kind == "delete" or has_condition(op):
            self._guarded.add(op.key)

    async def _send(self) -> list[Claim | ServerError]:
        transport, checks = self._writes.transport, self._writes.checks
        known_size = checks.own.known_size if checks else 0
        self._known_sizes += [known_size] * (len(self._ops) - len(self._known_sizes))
        outcomes: list[Claim | ServerError] = []

        def parse(response: Response) -> None:
            self._may_be_applied = True
            outcomes[:] = _parse_outcomes(response.body, len(self._ops))

        headers = transport.retention_header() | {"Content-Type": "application/x-ndjson"}
        headers |= INHERIT_HEADER
        body = bytes(self._body)
        request = Request(
            "POST", "/v1/stream", headers, body, is_write=True, is_stream=True, check=parse
        )
        try:
            await transport.send(request)
        except (ConditionFailedError, NotFoundError) as rejection:
            if not checks:
                raise
            self._may_be_applied = True
            message = f"the rejection names no operation of the request: {rejection}"
            raise VerificationError(message) from None
        return outcomes

    async def _check(self, outcomes: list[Claim | ServerError]) -> None:
        if not (checks := self._writes.checks):
            return
        await checks.prove_encrypted(
            outcome.appended(op)
            for op, outcome in zip(self._ops, outcomes, strict=True)
            if isinstance(outcome, Claim) and (op.subject or outcome.is_encrypted)
        )
        claims = [outcome for outcome in outcomes if isinstance(outcome, Claim)]
        is_plain = len(claims) == len(outcomes) and not self._guarded
        if is_plain and checks.accept_in_bulk(self._ops, self._keys, claims, self._known_sizes[-1]):
            return
        pending = zip(self._ops, self._keys, self._known_sizes, outcomes, strict=True)
        for op, key, known_size, outcome in pending:
            if isinstance(outcome, Claim):
                await checks.check_receipt(Pending(key, known_size, may_repeat=False), op, outcome)
            elif not await checks.is_justified(outcome, [op], known_size):
                raise unjustified(outcome)

    def _check_idle(self) -> None:
        if self._is_flushing:
            raise RuntimeError("the writer is flushing; use one writer per thread or task")

    def _clear(self) -> None:
        self._body = bytearray()
        self._ops: list[Operation] = []
        self._keys: list[str] = []  # idempotency keys
        self._known_sizes: list[int] = []  # of the ledger, before each operation was first sent
        # The keys of operations that may be rejected. The ledger does not remember rejections, so
        # a repeated operation must not see a later operation on its key.
        self._guarded: set[bytes] = set()
        self._may_be_applied = False


def _parse_outcomes(body: bytes, count: int) -> list[Claim | ServerError]:
    """Parse a response, which must have the final outcome of every operation."""
    outcomes: list[Claim | ServerError] = []
    with parsing("response to /v1/stream"):
        for fields in json.loads(b"[%b]" % b",".join(body.splitlines()[:count])):
            if "status" not in fields:
                outcomes.append(parse_claim(fields))
            elif fields["status"] < 500 and "resume" not in fields:
                outcomes.append(parse_failure(fields))
            else:
                raise parse_failure(fields)
        if len(outcomes) != count:
            raise ValueError(f"it covers {len(outcomes)} of {count} operations")
    return outcomes
