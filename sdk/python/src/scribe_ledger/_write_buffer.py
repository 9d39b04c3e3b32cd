"""The operations that a writer has buffered, and the requests that send them."""

import json
from bisect import bisect_right
from itertools import accumulate

from ._calls import REJECTIONS_HEADER
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    NotFoundError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    VerificationError,
    outcome_unknown,
)
from ._operations import Operation, encode_fields, has_condition
from ._own_writes import Pending
from ._wire import TOO_LARGE, Request, Response, parse_failure, parsing
from ._write_checks import Claim, parse_claim
from ._writes import INHERIT_HEADER, Writes, generate_idempotency_key, unjustified

Outcome = Claim | ServerError
Result = Outcome | OutcomeUnknownError

_MAX_OPS = 4096
_MAX_BYTES = 4 << 20


class WriteBuffer:
    """Keeps each operation until its outcome is known. Not safe for concurrent use."""

    def __init__(self, writes: Writes) -> None:
        self._writes = writes
        self._name, self._count = generate_idempotency_key(), 0
        self._max_request_bytes = 2 * _MAX_BYTES  # shrinks after a 413
        self._unknown = 0  # the number of leading operations with an attempt of unknown outcome
        self._clear()

    def __len__(self) -> int:
        return len(self._items)

    def list_keys(self, most: int) -> list[bytes]:
        """Return the keys of the first operations. Another thread may be sending them."""
        return [op.key for op, _, _ in self._items[:most]]

    def can_add(self, op: Operation) -> bool:
        """Report whether op can be sent together with the buffered operations."""
        is_full = len(self._items) >= _MAX_OPS or self._size + len(op.value) > _MAX_BYTES
        return not self._items or not (is_full or op.key in self._guarded)

    def add(self, op: Operation) -> None:
        self._count += 1
        key = f"{self._name}-{self._count:x}"
        line = b'{%b,"idempotency_key":"%b"}\n' % (encode_fields(op), key.encode())
        if op.kind == "delete" or has_condition(op):
            self._guarded.add(op.key)
        self._size += len(line)
        self._items.append((op, key, line))

    async def send_next(self) -> list[tuple[Operation, Result]]:
        """Send the first operations, as many as fit a request, and remove them."""
        try:
            outcomes = await self._send_fitting()
            if limit := self._writes.transport.exit_limit:
                limit.restart()
            unknown, self._unknown = self._unknown, max(self._unknown, len(outcomes))
            ops = [op for op, _, _ in self._items[: len(outcomes)]]
            await self._check(ops, outcomes)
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
        results: list[Result] = list(outcomes)
        for i, outcome in enumerate(outcomes[:unknown]):
            if isinstance(outcome, ServerError) and not outcome.final:
                results[i] = outcome_unknown(outcome, self._items[i][1])
        self._unknown -= len(ops)
        del self._items[: len(ops)], self._known[: len(ops)]
        if not self._items:
            self._clear()
        return list(zip(ops, results, strict=True))

    async def _send_fitting(self) -> list[Outcome]:
        lines = [line for _, _, line in self._items]
        ends = list(accumulate(map(len, lines)))
        while True:
            count = max(1, bisect_right(ends, self._max_request_bytes))
            try:
                return await self._send(lines[:count])
            except ServerError as error:
                if error.status != TOO_LARGE:
                    raise
                if count == 1:
                    return [error]
            except OutcomeUnknownError as error:
                if count == 1 or getattr(error.__cause__, "status", 0) != TOO_LARGE:
                    raise
                self._may_be_applied = True
            self._max_request_bytes = ends[count - 1] // 2

    async def _send(self, lines: list[bytes]) -> list[Outcome]:
        transport, checks = self._writes.transport, self._writes.checks
        known = checks.own.begin("", may_repeat=False) if checks else Pending("", 0, False)
        self._known += [known] * (len(lines) - len(self._known))
        outcomes: list[Outcome] = []

        def parse(response: Response) -> None:
            self._may_be_applied = True
            outcomes[:] = _parse_outcomes(response.body, len(lines))

        headers = transport.retention_header() | {"Content-Type": "application/x-ndjson"}
        headers |= INHERIT_HEADER | {REJECTIONS_HEADER: "0"}
        body = b"".join(lines)
        request = Request(
            "POST", "/v1/stream", headers, body, is_write=True, is_stream=True, check=parse
        )
        request.is_proven = any(op.subject for op, _, _ in self._items[: len(lines)])
        try:
            await transport.send(request)
        except (AddRejectedError, ConditionFailedError, NotFoundError) as rejection:
            if not checks:
                raise
            self._may_be_applied = request.may_be_applied = True
            message = f"the rejection names no operation of the request: {rejection}"
            raise VerificationError(message) from None
        except BaseException as error:
            request.may_be_applied |= not isinstance(error, ScribeError)
            raise
        finally:
            if request.may_be_applied:
                self._unknown = max(self._unknown, len(lines))
        return outcomes

    async def _check(self, ops: list[Operation], outcomes: list[Outcome]) -> None:
        if not (checks := self._writes.checks):
            return
        encrypted = (
            outcome.appended(op)
            for op, outcome in zip(ops, outcomes, strict=True)
            if isinstance(outcome, Claim) and (op.subject or outcome.is_encrypted)
        )
        await checks.prove_encrypted(encrypted, None)
        claims = [outcome for outcome in outcomes if isinstance(outcome, Claim)]
        is_plain = len(claims) == len(outcomes) and not self._guarded
        keys, known = [key for _, key, _ in self._items[: len(ops)]], self._known[: len(ops)]
        if is_plain and checks.accept_in_bulk(ops, keys, claims, checks.own.size_before(known[-1])):
            return
        for op, key, before, outcome in zip(ops, keys, known, outcomes, strict=True):
            if isinstance(outcome, Claim):
                await checks.check_receipt(before._replace(idempotency_key=key), op, outcome)
            elif not await checks.is_justified(outcome, [op], checks.own.size_before(before)):
                raise unjustified(outcome, self._writes.transport)

    def _clear(self) -> None:
        self._items: list[tuple[Operation, str, bytes]] = []  # with the idempotency key and line
        self._size = 0
        self._known: list[Pending] = []  # about the ledger, before each operation was first sent
        # The keys of operations that may be rejected. Below level 7, rejections are not final,
        # so a repeated operation must not see a later operation on its key.
        self._guarded: set[bytes] = set()
        self._may_be_applied = False


def _parse_outcomes(body: bytes, count: int) -> list[Outcome]:
    """Parse a response, which must have the final outcome of every operation."""
    outcomes: list[Outcome] = []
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
