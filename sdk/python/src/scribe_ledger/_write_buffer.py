"""The operations that a writer has buffered, and the requests that send them."""

import json
from bisect import bisect_right
from collections.abc import Iterable
from itertools import accumulate
from typing import NamedTuple

from ._attempts import Attempts, Instant, decide
from ._calls import REJECTIONS_HEADER
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    NotFoundError,
    OutcomeUnknownError,
    ProtocolError,
    ScribeError,
    ServerError,
    VerificationError,
    outcome_forgotten,
    outcome_unknown,
    unproven_write,
)
from ._operations import Operation, encode_fields, has_condition
from ._own_writes import Pending
from ._unproven import is_missing_proof
from ._wire import TOO_LARGE, Request, Response, parse_failure, parsing
from ._write_checks import Claim, WriteChecks, is_about_key, parse_claim
from ._writes import INHERIT_HEADER, Writes, generate_idempotency_key, unjustified

type Outcome = Claim | ServerError
type Result = Outcome | OutcomeUnknownError

_MEDIA_TYPE = "application/x-ndjson"
_MAX_OPS = 4096
_MAX_BYTES = 4 << 20


class WriteBuffer:
    """Keeps each operation until its outcome is known. Not safe for concurrent use."""

    def __init__(self, writes: Writes) -> None:
        self._writes = writes
        self._name, self._count = generate_idempotency_key(), 0
        self._max_request_bytes = 2 * _MAX_BYTES  # shrinks after a 413
        self._unknown: set[str] = set()  # the idempotency keys of operations that may be applied
        self._first_unknown: Instant | None = None  # when the first of those was sent
        self.is_proof_missing = False  # for the latest request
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
            results, attempts = await self._send_fitting()
            if limit := self._writes.transport.exit_limit:
                limit.restart()

            # If the check fails, the operations stay in the buffer although they were applied.
            self._mark_unknown(range(len(results)), attempts)
            ops = [op for op, _, _ in self._items[: len(results)]]
            await self._check(ops, results, attempts)
        except OutcomeUnknownError:
            self._may_be_applied = True
            raise
        except Exception as error:
            if not self._may_be_applied and not self._unknown:
                raise
            raise outcome_unknown(error, None) from error

        self._unknown.difference_update(key for _, key, _ in self._items[: len(ops)])
        if not self._unknown:
            self._first_unknown = None
        del self._items[: len(ops)], self._known[: len(ops)]
        if not self._items:
            self._clear()
        return list(zip(ops, results, strict=True))

    async def _send_fitting(self) -> tuple[list[Result], Attempts]:
        """Return the results of the first operations, and the attempts of their request."""
        lines = [line for _, _, line in self._items[: self._count_sendable()]]
        ends = list(accumulate(map(len, lines)))
        while True:
            count = max(1, bisect_right(ends, self._max_request_bytes))
            attempts = Attempts(states_age=True, first_unknown=self._first_unknown)
            try:
                outcomes = await self._send(lines[:count], attempts)
                return self._conclude(outcomes), attempts
            except ServerError as error:
                if error.status != TOO_LARGE:
                    raise
                if count == 1:
                    return self._conclude([error]), attempts
            except OutcomeUnknownError as error:
                cause = error.__cause__
                if error._is_forgotten and isinstance(cause, ServerError):
                    # The node has rejected the whole request, which was late and lost its age.
                    keys = [key for _, key, _ in self._items[:count]]
                    return [outcome_forgotten(cause, key) for key in keys], attempts
                if count == 1 or getattr(cause, "status", 0) != TOO_LARGE:
                    raise
            self._max_request_bytes = ends[count - 1] // 2

            # The rejected request may have applied its first lines.
            del lines[self._count_sendable() :]
            del ends[len(lines) :]

    def _count_sendable(self) -> int:
        """Return how many of the first operations can share a request.

        An operation that was never sent must not be part of a resend, whose age could make the
        node decline it as forgotten.
        """
        if not self._unknown:
            return len(self._items)
        return 1 + max(i for i, (_, key, _) in enumerate(self._items) if key in self._unknown)

    def _mark_unknown(self, indexes: Iterable[int], attempts: Attempts) -> None:
        """Note that an attempt may have applied the operations with these indexes."""
        keys = [self._items[i][1] for i in indexes]
        if not keys:
            return

        attempts.start_age()
        self._first_unknown = attempts.first_unknown
        self._unknown.update(keys)

    def _conclude(self, outcomes: list[Outcome]) -> list[Result]:
        """Replace each failure that does not show that its operation was never applied."""
        results: list[Result] = list(outcomes)
        for i, outcome in enumerate(outcomes):
            if not isinstance(outcome, ServerError):
                continue

            key = self._items[i][1]
            was_unknown = key in self._unknown
            verdict = decide(outcome, earlier_may_be_applied=was_unknown, mismatch_settles=False)
            if verdict.outcome == "forgotten":
                results[i] = outcome_forgotten(outcome, key)
            elif verdict.outcome == "unknown":
                results[i] = outcome_unknown(outcome, key)
        return results

    async def _send(self, lines: list[bytes], attempts: Attempts) -> list[Outcome]:
        transport, checks = self._writes.transport, self._writes.checks
        if self._writes.proves_all:
            await transport.clear_first_endpoint()

        known = checks.own.begin("", may_repeat=False) if checks else Pending("", 0, False)
        self._known += [known] * (len(lines) - len(self._known))
        outcomes: list[Outcome] = []

        def parse(response: Response) -> None:
            self._may_be_applied = True
            reply = _parse_reply(response, len(lines))
            if reply.failure:
                # The line that fails the attempt is no evidence about the other lines.
                self._mark_unknown(reply.list_unknown(len(lines)), attempts)
                raise reply.failure
            outcomes[:] = reply.outcomes

        def mark_sent_lines(sent_bytes: int) -> None:
            ends = list(accumulate(map(len, lines)))
            # A line can be applied without its line feed.
            self._mark_unknown(range(bisect_right(ends, sent_bytes + 1)), attempts)

        headers = transport.retention_header() | {"Content-Type": _MEDIA_TYPE}
        headers |= INHERIT_HEADER | {REJECTIONS_HEADER: "0"}
        body = b"".join(lines)
        request = Request(
            "POST", "/v1/stream", headers, body, is_write=True, is_stream=True, check=parse
        )
        request.attempts = attempts
        request.on_break = mark_sent_lines
        has_subject = any(op.subject for op, _, _ in self._items[: len(lines)])
        request.is_proven = self._writes.proves_all or has_subject
        try:
            await transport.send(request)
        except (AddRejectedError, ConditionFailedError, NotFoundError) as rejection:
            if not checks:
                raise
            attempts.may_be_applied = True
            message = f"the rejection names no operation of the request: {rejection}"
            raise VerificationError(message) from None
        finally:
            if attempts.may_be_applied:
                self._mark_unknown(range(len(lines)), attempts)
        return outcomes

    async def _check(self, ops: list[Operation], results: list[Result], attempts: Attempts) -> None:
        """Verify the results, and replace those whose proof is missing with errors."""
        checks = self._writes.checks
        if not checks:
            return

        claims = {i: result for i, result in enumerate(results) if isinstance(result, Claim)}
        missing = None
        try:
            if self._writes.proves_all:
                proofs = await checks.prove_together([(ops[i], c) for i, c in claims.items()])
                for (i, claim), proven in zip(claims.items(), proofs, strict=True):
                    results[i] = claim._replace(proven=proven)
            else:
                encrypted = (i for i, c in claims.items() if ops[i].subject or c.is_encrypted)
                await checks.prove_encrypted((claims[i].appended(ops[i]) for i in encrypted), None)
        except ScribeError as error:
            missing = self._require_missing(error)

        await self._check_receipts(checks, ops, claims)
        if missing:
            repeat_until = attempts.compute_repeat_until(is_forgotten=False)
            for i in claims:
                unproven = unproven_write(missing, self._items[i][1])
                unproven.repeat_until = repeat_until
                results[i] = unproven

        for i, result in enumerate(results):
            if not isinstance(result, ServerError) or not is_about_key(result):
                continue

            # After one missing proof, each rejection would spend its own retries in vain.
            missing = missing or await self._check_rejection(checks, i, result)
            if missing:
                unknown = outcome_unknown(missing, self._items[i][1])
                unknown.__cause__ = missing
                results[i] = unknown
        self.is_proof_missing = missing is not None

    async def _check_receipts(
        self, checks: WriteChecks, ops: list[Operation], claims: dict[int, Claim]
    ) -> None:
        keys = [key for _, key, _ in self._items[: len(ops)]]
        is_plain = len(claims) == len(ops) and not self._guarded
        known_size = checks.own.size_before(self._known[len(ops) - 1])
        if is_plain and checks.accept_in_bulk(ops, keys, list(claims.values()), known_size):
            return

        for i, claim in claims.items():
            write = self._known[i]._replace(idempotency_key=keys[i])
            await checks.check_receipt(write, ops[i], claim)

    async def _check_rejection(
        self, checks: WriteChecks, index: int, rejection: ServerError
    ) -> ScribeError | None:
        """Prove the rejection of an operation, or return why its proof is missing."""
        op, _, _ = self._items[index]
        since = checks.own.size_before(self._known[index])
        try:
            is_justified = await checks.is_justified(rejection, [op], since)
        except ScribeError as error:
            return self._require_missing(error)

        if not is_justified:
            raise unjustified(rejection, self._writes.transport)
        return None

    def _require_missing(self, error: ScribeError) -> ScribeError:
        """Return the error of a missing proof. Raise any other, which keeps the operations."""
        if not self._writes.proves_all or not is_missing_proof(error):
            raise error
        return error

    def _clear(self) -> None:
        self._items: list[tuple[Operation, str, bytes]] = []  # with the idempotency key and line
        self._size = 0
        self._known: list[Pending] = []  # about the ledger, before each operation was first sent
        # The keys of operations that may be rejected. A failover can lose a rejection,
        # so a repeated operation must not see a later operation on its key.
        self._guarded: set[bytes] = set()
        self._may_be_applied = False


class _Reply(NamedTuple):
    """The response to a stream."""

    outcomes: list[Outcome]  # of the first lines
    failure: ServerError | None  # the first one that needs another attempt
    end: ServerError | None = None  # the node's reason for ending the stream early

    def list_unknown(self, count: int) -> list[int]:
        """Return the indexes of those of count lines that the attempt may have applied."""
        evidence = [*self.outcomes, *[self.end] * (count - len(self.outcomes))]
        return [
            i
            for i, line in enumerate(evidence)
            if not isinstance(line, ServerError) or decide(line).may_be_applied
        ]


def _parse_reply(response: Response, count: int) -> _Reply:
    """Parse a response, which must have a failure or the result of each of count operations."""
    outcomes: list[Outcome] = []
    first_failure = None
    is_stream = response.headers.get("Content-Type", "").startswith(_MEDIA_TYPE)
    with parsing("response to /v1/stream"):
        for fields in json.loads(b"[%b]" % b",".join(response.body.splitlines()[:count])):
            if "status" not in fields:
                outcomes.append(parse_claim(fields))
                continue

            if not is_stream:
                # A gateway's error with the status 200 would pass for a rejection.
                raise ProtocolError(f"not a ledger's response: {str(fields)!r:.200}")

            failure = parse_failure(fields)
            if "resume" in fields:
                return _Reply(outcomes, first_failure or failure, failure)

            outcomes.append(failure)
            if failure.status >= 500 and not failure._is_forgotten:
                first_failure = first_failure or failure

        if not first_failure and len(outcomes) != count:
            raise ValueError(f"it covers {len(outcomes)} of {count} operations")
    return _Reply(outcomes, first_failure)
