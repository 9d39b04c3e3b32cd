"""Sends transfers to the node that decides them, and verifies the results.

See "Lists in the clients" in docs/reference/format/transfer.md.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple

from ._attached import Attached
from ._attempts import Attempts, decide
from ._combiner import Combiner, ListSize
from ._errors import (
    ClosedError,
    HoldExceededError,
    HoldNotFoundError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    is_mismatch,
    outcome_unknown,
    transfer_unknown,
    unproven_write,
)
from ._outage import Outage
from ._own_writes import Pending
from ._results import Receipt, TransferResult
from ._transfer_checks import TransferChecks
from ._transfer_outcomes import Outcomes
from ._transfer_records import TransferRequest
from ._transfer_wire import Decision, Results, encode_list, list_undecided, parse_results
from ._unproven import is_missing_proof, repeat_until_proven
from ._wire import Request, build_target
from ._writes import Writes

MAX_TRANSFERS = 10_000

_HOLD_ERRORS = {"hold_not_found": HoldNotFoundError, "hold_exceeded": HoldExceededError}


class _Submission:
    """A transfer in progress. It is settled once it has a result, or a claim to read."""

    __slots__ = ("claim", "may_be_made", "request", "result", "write")

    def __init__(self, request: TransferRequest, write: Pending) -> None:
        self.request = request
        self.write = write
        self.may_be_made = False  # An attempt may have written the record.
        self.claim: Decision | None = None  # that another call has decided the transfer
        self.result: TransferResult | None = None

    @property
    def is_settled(self) -> bool:
        return self.result is not None or self.claim is not None

    def fail(self, error: Exception) -> None:
        """Set the result "unknown". Its error is definite only if no attempt can have arrived."""
        # The salt is new, so a mismatch means that an altered attempt was applied.
        if self.may_be_made or isinstance(error, OutcomeUnknownError) or is_mismatch(error):
            error = transfer_unknown(error)
        elif isinstance(error, ServerError) and error.code in _HOLD_ERRORS:
            error = _HOLD_ERRORS[error.code](str(error))
        elif not isinstance(error, ScribeError):
            raise error
        self.result = TransferResult("unknown", error=error)


class _Reply(NamedTuple):
    """What a shared request has yielded for one call. Without an item, the request has failed."""

    may_be_made: bool
    item: Decision | ServerError | None = None
    attached: Attached | None = None


class Transfers:
    """Only a verifying client has `checks`. Safe for concurrent use."""

    def __init__(self, writes: Writes, checks: TransferChecks | None, outcomes: Outcomes) -> None:
        self._writes = writes
        self._transport = writes.transport
        self._checks = checks
        self._outcomes = outcomes
        # A slow key store delays a whole list, so calls that do not need it have their own lists.
        self._plain = Combiner(self._transport, self._send_shared)
        self._encrypted = Combiner(self._transport, self._send_shared)

    async def run_one(self, request: TransferRequest) -> TransferResult:
        """Return the result of a request, or raise its error."""
        [result] = await self.run([request])
        if result.error:
            raise result.error
        return result

    async def run(self, requests: Sequence[TransferRequest]) -> list[TransferResult]:
        """Return the result of each request. A failure is the result "unknown"."""
        self._transport.check_open()
        begin = partial(self._writes.begin_write, may_repeat=False)
        submissions = [_Submission(request, begin(request.salt)) for request in requests]

        try:
            if len(submissions) == 1:
                await self._run_single(submissions[0])
            else:
                await self._run_list(submissions)
        except ClosedError as error:
            # Raising this would hide that the call may have applied transfers.
            unknown = TransferResult("unknown", error=transfer_unknown(error))
            return [submission.result or unknown for submission in submissions]

        results = [submission.result for submission in submissions if submission.result]
        assert len(results) == len(requests)
        return results

    async def _run_list(self, submissions: list[_Submission]) -> None:
        outage = Outage()
        undecided: set[str] = set()
        for part in _split(submissions):
            await self._send(part, outage, undecided)
            await self._read_claims(part, outage)
            for submission in part:
                if submission.result and submission.result.error:
                    undecided.update(list_undecided(submission.request))

    async def _run_single(self, submission: _Submission) -> None:
        """Share the request of concurrent calls, and continue alone if that settles nothing."""
        request, outage = submission.request, Outage()
        alone = partial(self._send, [submission], outage, None)
        size = len(request.body), request.entries
        if ListSize().can_add(*size):
            combiner = self._encrypted if request.subject else self._plain
            reply = await combiner.run(submission, alone, *size)
            if not submission.is_settled:
                # Without a reply, the shared request may still be in flight.
                await self._accept_shared(submission, reply or _Reply(may_be_made=True), outage)

        if not submission.is_settled:
            await alone()
        await self._read_claims([submission], outage)

    async def _send_shared(self, submissions: list[_Submission]) -> list[_Reply]:
        """Make one attempt. It changes no submission, whose caller may have continued alone."""
        attempts = Attempts()
        try:
            body = encode_list([submission.request for submission in submissions])
            request, attached = await self._build_request(body, attempts)
            response = await self._transport.send_write_once(request)
            results = parse_results(response, len(submissions))
            if attached:
                await attached.receive_list(results.answer, results.state)
        except ScribeError:
            return [_Reply(attempts.may_be_applied)] * len(submissions)
        return [_Reply(_may_have_written(item), item, attached) for item in results.items]

    async def _accept_shared(self, submission: _Submission, reply: _Reply, outage: Outage) -> None:
        submission.may_be_made = reply.may_be_made
        item = reply.item
        if isinstance(item, Decision):
            await self._accept(submission, item, reply.attached, outage)
        elif item and item.status < 500 and item.code != "earlier_undecided":
            # Any other problem may be temporary, or caused by the transfer of another call.
            submission.fail(item)

    async def _send(
        self, submissions: list[_Submission], outage: Outage, undecided: set[str] | None
    ) -> None:
        """Settle the transfers of one request, with the client's retries, and extend undecided.

        Without undecided, the only transfer is not sent as a list. Its problem is then that of the
        request, so a temporary one is retried.
        """
        attempt = partial(self._attempt, submissions, outage, undecided)
        was_sent = any(submission.may_be_made for submission in submissions)
        try:
            outage.check()
            await repeat_until_proven(self._transport, attempt, may_be_applied=was_sent)
        except ScribeError as error:
            outage.stop(error)
            for submission in submissions:
                if not submission.is_settled:
                    submission.fail(error)

    async def _attempt(
        self,
        submissions: list[_Submission],
        outage: Outage,
        undecided: set[str] | None,
        attempts: Attempts,
    ) -> None:
        """Send the unsettled transfers. Raise UnprovenWriteError if some still lack a proof."""
        pending = [submission for submission in submissions if not submission.is_settled]
        requests = [submission.request for submission in pending]
        body = requests[0].body if undecided is None else encode_list(requests, undecided)
        request, attached = await self._build_request(body, attempts)

        try:
            response = await self._transport.send(request)
        finally:
            for submission in pending:
                submission.may_be_made |= attempts.may_be_applied

        try:
            results = parse_results(response, None if undecided is None else len(pending))
        except ScribeError as error:
            raise outcome_unknown(error, None) from error
        if undecided is not None:
            undecided.update(results.undecided)
        await self._accept_results(pending, results, attached, outage)

    async def _accept_results(
        self,
        submissions: list[_Submission],
        results: Results,
        attached: Attached | None,
        outage: Outage,
    ) -> None:
        decided = []
        for submission, item in zip(submissions, results.items, strict=True):
            submission.may_be_made |= _may_have_written(item)
            if isinstance(item, ServerError):
                submission.fail(item)
            else:
                decided.append((submission, item))

        try:
            if attached:
                await attached.receive_list(results.answer, results.state)
        except Exception as error:  # No failure after a result may look like a rejection.
            if is_missing_proof(error):
                raise unproven_write(error, None) from error
            raise outcome_unknown(error, None) from error

        missing = None
        for submission, decision in decided:
            if missing and decision.record is not None:
                continue  # Each further proof would spend its own retries on the same cause.
            missing = await self._accept(submission, decision, attached, outage) or missing
        if missing:
            raise unproven_write(missing, None)

    async def _accept(
        self, submission: _Submission, decision: Decision, attached: Attached | None, outage: Outage
    ) -> Exception | None:
        """Settle a transfer, or return the error of a proof that a resend may provide."""
        request = submission.request
        if not self._checks or not attached:
            if decision.outcome == "conflict":
                submission.claim = decision
            else:
                submission.result = _take_unverified(request, decision)
            return None

        if decision.record is None:
            submission.claim = decision
            return None

        try:
            outage.check()
            write = submission.write
            submission.result = await self._checks.prove(request, write, decision, attached)
        except Exception as error:  # No failure after a result may look like a rejection.
            if is_missing_proof(error) and not outage.cause:
                return error
            if isinstance(error, ScribeError):
                outage.observe(error)
            submission.fail(error)
        return None

    async def _read_claims(self, submissions: list[_Submission], outage: Outage) -> None:
        claimed = {s: (s.request, s.claim) for s in submissions if s.claim}
        if not claimed:
            return

        results = await self._outcomes.read(list(claimed.values()), outage)
        for submission, result in zip(claimed, results, strict=True):
            submission.result = result

    async def _build_request(
        self, body: bytes, attempts: Attempts
    ) -> tuple[Request, Attached | None]:
        attached = self._writes.checks.attach() if self._writes.checks else None
        params = await attached.request_versions() if attached else None
        request = Request(
            "POST",
            build_target("/v1/transfers", params=params),
            {"Content-Type": "application/json"},
            body,
            is_write=True,
            is_proven=bool(attached),
            attempts=attempts,
        )
        return request, attached


def _split(submissions: list[_Submission]) -> Iterator[list[_Submission]]:
    """Yield the transfers of each request. One that exceeds the limits of a list has its own."""
    part: list[_Submission] = []
    size = ListSize()
    for submission in submissions:
        needed = len(submission.request.body), submission.request.entries
        if part and not size.can_add(*needed):
            yield part
            part, size = [], ListSize()
        part.append(submission)
        size.add(*needed)
    if part:
        yield part


def _may_have_written(item: Decision | ServerError) -> bool:
    return isinstance(item, Decision) or decide(item).may_be_applied


def _take_unverified(request: TransferRequest, decision: Decision) -> TransferResult:
    seq, swept = decision.seq, decision.swept
    if decision.outcome != "applied":
        return TransferResult(decision.outcome, seq, reason=decision.reason, swept=swept)
    receipt = Receipt(seq, decision.time, request.entries, balances=decision.balances)
    return TransferResult("applied", seq, receipt=receipt, swept=swept)
