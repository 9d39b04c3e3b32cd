"""Sends requests to a ledger's endpoints, with retries. It knows nothing about proofs."""

import math
import random
import re
import time
from bisect import bisect_left
from collections.abc import Awaitable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import NoReturn, Protocol

import httpx

from ._attempts import RETENTION_HEADER, LinkError, Verdict, decide
from ._consistency import LINEARIZABLE, Consistency
from ._cursor import current_trail
from ._errors import (
    CannotSignError,
    ClosedError,
    DeadlineExceededError,
    OutcomeUnknownError,
    ProtocolError,
    RollbackError,
    ServerError,
    UnavailableError,
    no_trusted_endpoint,
    outcome_forgotten,
    outcome_unknown,
    reject_stray_statement,
    unchecked_endpoints,
)
from ._foreign import check_form
from ._io import IO, Exchange, withhold_body
from ._leader import Leader
from ._log import warn
from ._route import Route
from ._streams import Spool, Upload
from ._suspects import FailedCheckError, Suspects
from ._time_limit import TimeLimit, is_past_deadline, limit_wait
from ._wire import TOO_LARGE, Request, Response, parse_digits, parse_problem, position_header
lazy from ._watchdog import HangError, Watchdog

_MIN_BACKOFF, _MAX_BACKOFF = 0.1, 2.0
_MAX_RATE_LIMIT_WAIT = 60
_MAX_SIGNER_WAIT: float = _MAX_RATE_LIMIT_WAIT  # of a call without a deadline
_SIGNER_ROUNDS = 32  # One endpoint can be a load balancer.
_MIN_RETENTION = 600
_MAX_PROBLEM_BYTES = 1 << 20
_MIN_BYTES_PER_SECOND = 16 << 10
_LARGE_BODY = 1 << 20
_NOT_FOUND = 404
_EARLY_REJECTION_TIMEOUT = 2
_WATCH_SILENCE = 30  # three heartbeats
# A rotation without overlap invalidates a secret just before the new one reaches its file.
_NEW_SECRET_POLLS, _NEW_SECRET_INTERVAL = 10, 0.1
_REPLACED = "the node belongs to a cluster that a failover has replaced"
_STORE_CODES = "cold_unavailable", "key_store_unavailable"
_CONTROL_PATHS = "/v1/admin/", "/cluster/"
_LAG_CODES = "bad_request", "no_route", "key_not_found", "version_not_found"

# With TLS 1.3, a client learns that its certificate was rejected only after it has sent a request.
_REJECTED_CERTIFICATE = re.compile(r"ALERT_(\w*CERTIFICATE|UNKNOWN_CA)")


class Guard(Protocol):
    """The trust of a verifying client, as far as it decides where a request may go."""

    @property
    def size(self) -> int: ...
    async def check_endpoint(self, endpoint: int) -> None: ...
    def reread(self) -> None: ...


def backoff(attempt: int, least: float = _MIN_BACKOFF, most: float = _MAX_BACKOFF) -> float:
    """Return the wait after a failed attempt, counting from 0."""
    return min(most, least * (1 << min(attempt, 30))) * random.uniform(0.5, 1)


class RetryWindow:
    """Paces the retries of a call that waits for the ledger to sign, however many they are."""

    def __init__(self, layer: IO) -> None:
        self._io = layer
        self._waits = 0
        self._end = math.inf

    async def wait(self) -> bool:
        """Back off, and report whether time remains for another attempt."""
        try:
            if self._waits == 0 and limit_wait(math.inf) == math.inf:
                self._end = time.monotonic() + _MAX_SIGNER_WAIT

            seconds = backoff(self._waits, _MIN_BACKOFF, _MAX_BACKOFF)
            self._waits += 1
            if time.monotonic() + seconds > self._end:
                return False
            await self._io.sleep(seconds)
        except DeadlineExceededError:
            return False
        return not is_past_deadline()


def is_store_failure(error: Exception) -> bool:
    """Report whether a working node cannot reach the archive or the key store."""
    return isinstance(error, ServerError) and error.code in _STORE_CODES


class Transport:
    def __init__(
        self,
        layer: IO,
        endpoints: list[httpx.URL],
        route: Route,
        timeout: float,
        attempts: int,
        *,
        can_share: bool,
    ) -> None:
        self.io = layer
        self.can_share = can_share  # Concurrent calls may share a request.
        self.endpoints = endpoints
        self.route, self.credentials = route, route.credentials
        self._leader = Leader()
        self._watchdog: Watchdog | None = None
        if len(endpoints) > 1:
            self._watchdog = Watchdog(route, endpoints, self._leader, self.leave)
        self._accepted: int | None = None  # the revision of the credentials that last worked
        self._timeout = timeout
        self._attempts = attempts
        self.can_retry = attempts > 1
        self._preferred = 0  # the endpoint that the next call tries first
        self.last_responder = 0  # the endpoint that has given the last response to a call
        self._generations = [0] * len(endpoints)  # Each failover increases that of the ledger.
        self._generation = 0
        self.guard: Guard | None = None
        self.has_used_archive = False  # An archive reader has responded to a linearizable request.
        self._suspects = Suspects(layer, len(endpoints), timeout if can_share else 0)
        self._is_closed = False
        self.exit_limit: TimeLimit | None = None  # of the writers' final flush, once it has begun
        self._last_hint = ""  # every page of a list repeats its hint

    async def close(self) -> None:
        self._is_closed = True
        if self._watchdog:
            self._watchdog.close()
        await self.io.close()

    def report_hint(self, hint: str) -> None:
        """Log a hint about a query, unless it is empty or repeats the previous one."""
        if hint and hint != self._last_hint:
            self._last_hint = hint
            warn(f"hint: {hint}")

    def retention_header(self) -> dict[str, str]:
        """Ask the ledger to remember a generated idempotency key as long as retries can last."""
        seconds = self._attempts * (len(self.endpoints) * 3 * self._timeout + _MAX_BACKOFF)
        seconds = min(max(seconds + _MAX_RATE_LIMIT_WAIT, _MIN_RETENTION), 1 << 31)
        return {RETENTION_HEADER: str(math.ceil(seconds))}

    def leave(self, endpoint: int, spare: int | None = None) -> None:
        """Start later calls at a spare endpoint or the next one, unless they have moved already."""
        self._leader.forget(endpoint)
        if self._preferred == endpoint:
            self._preferred = (endpoint + 1) % len(self.endpoints) if spare is None else spare

    def leave_write_endpoint(self) -> None:
        """Start the next write at another endpoint."""
        leader = self._leader.find(self._preferred)
        self.leave(self._preferred if leader is None else leader)

    def _find_leader(self, request: Request) -> int | None:
        """Return the leader, if it is known and the request writes data. It may start a search."""
        if not self._watchdog or not request.is_write or request.target.startswith(_CONTROL_PATHS):
            return None

        leader = self._leader.find(self._preferred)
        if leader is None and not self._is_closed and self._leader.claim_search():
            self._watchdog.start_search(self._preferred)
        return leader

    def suspect_endpoints(self) -> None:
        """Make each endpoint present a trusted checkpoint before it gets its next proven write."""
        self._suspects.suspect_all()

    def forget_generations(self) -> None:
        """Start again after a restore, which may have returned to an earlier generation."""
        self._generations = [0] * len(self.endpoints)
        self._generation = 0

    async def send(self, request: Request, consistency: Consistency = LINEARIZABLE) -> Response:
        if self.guard and request.is_compared:
            request.least_size = max(request.least_size, self.guard.size)
        if consistency.endpoint is not None:
            return await self._send_once(consistency.endpoint, request)
        request.retries_signers = consistency.retries_signers
        if consistency.is_stale and (response := await self._send_stale(request, consistency)):
            return response
        if not consistency.retries_stores:
            request.retries_stores = False

        try:
            return await self._send(request)
        except OutcomeUnknownError, ServerError:
            raise  # `decide` has evaluated these.
        except Exception as error:  # For example, the client was closed during the call.
            if not request.attempts.may_be_applied:
                raise
            raise outcome_unknown(error, request.headers.get("Idempotency-Key")) from error

    async def clear_first_endpoint(self) -> None:
        """Make the check that a proven write would need, unless some endpoint has passed it.

        A write calls this before it notes the ledger's known size. A new client could otherwise be
        given the receipt of any earlier, equal write.
        """
        if self.guard and not self._suspects.has_cleared:
            await self.send(Request("POST", "/", is_write=True, is_proven=True, is_only_check=True))

    async def send_write_once(self, request: Request) -> Response:
        """Make one attempt where a write starts. It updates `request.attempts`."""
        leader = self._find_leader(request)
        index = self._preferred if leader is None else leader
        try:
            if request.is_proven:
                await self._clear_suspect(index)
            response = await self._attempt_with_renewal(index, request)
        except (LinkError, ServerError, ProtocolError) as error:
            if _decide(request, error).can_retry:
                self.leave(index)
            raise UnavailableError(str(error)) from error
        request.attempts.may_be_applied = True
        return response

    async def _send_once(self, endpoint: int, request: Request) -> Response:
        try:
            return await self._attempt_with_renewal(endpoint, request)
        except LinkError as error:
            self._leader.forget(endpoint)
            raise UnavailableError(str(error)) from error

    async def _send_stale(self, request: Request, consistency: Consistency) -> Response | None:
        """Return None if the node may lack entries that a verified read needs."""
        stale = replace(request, target=consistency.add_to(request.target))
        if not consistency.least_size:
            return await self._send(stale)
        size = consistency.least_size()
        try:
            response = await self._send(stale)
        except RollbackError:
            return None
        except ServerError as error:
            # Only the leader can sort new entries, whereas a state proof has a local substitute.
            needs_leader = error.code == "proof_unavailable" and request.target != "/v1/proof/state"
            if needs_leader or error.code in _LAG_CODES:
                return None
            raise
        return None if _is_behind(response.headers, size) else response

    async def _send(self, request: Request) -> Response:
        """Try the endpoints in rounds, until one gives a final response."""
        failures: dict[httpx.URL, Exception] = {}
        failure: Exception
        rounds = limited = declined = 0
        keyless: list[int] = []  # the endpoints that could not sign in the last round
        first_checkpoint = RetryWindow(self.io)
        while True:
            leader = self._find_leader(request)
            for index in self._iterate_round(keyless if declined <= _SIGNER_ROUNDS else [], leader):
                url = self.endpoints[index]
                try:
                    if request.is_proven:
                        await self._clear_suspect(index)
                    if request.is_only_check:
                        self._prefer(index, leader)
                        return Response(httpx.Headers())
                    response = await self._attempt_with_renewal(index, request)
                except (LinkError, ServerError, ProtocolError) as error:
                    failures[url] = failure = error
                else:
                    self._prefer(index, leader)
                    return response
                if isinstance(failure, ProtocolError) and not request.is_write:
                    raise failure

                verdict = _decide(request, failure)
                is_futile = not request.retries_stores and is_store_failure(failure)
                is_lasting = is_futile or not verdict.can_retry
                if is_lasting and (request.is_write or not _cannot_sign(failure)):
                    key = request.headers.get("Idempotency-Key")
                    if request.is_write and verdict.outcome == "forgotten":
                        raise outcome_forgotten(failure, key) from failure
                    if request.is_write and verdict.outcome == "unknown":
                        raise outcome_unknown(failure, key) from failure
                    self._prefer(index, leader)
                    raise failure
                self.leave(index)
                _check_deadline(failures)
            if all(map(_is_final_check, failures.values())):
                break  # Only the operator can help, so another round would be in vain.
            if _awaits_first_checkpoint(failures):
                if await first_checkpoint.wait():
                    continue
                _check_deadline(failures)
                break
            if isinstance(failure, FailedCheckError):
                # An endpoint that has passed the check decides how long to wait, and is the cause.
                sent = (f for f in failures.values() if not isinstance(f, FailedCheckError))
                failure = next(sent, failure)
            keyless = [i for i, url in enumerate(self.endpoints) if _cannot_sign(failures[url])]
            if keyless and not request.retries_signers:
                break
            if keyless and (declined := declined + 1) <= _SIGNER_ROUNDS:
                continue
            asked = failure.retry_after if isinstance(failure, ServerError) else 0
            is_limited = isinstance(failure, ServerError) and failure.status == 429
            if is_limited and 0 < asked <= _MAX_RATE_LIMIT_WAIT - limited and self.can_retry:
                limited += asked
                wait: float = asked
            elif (rounds := rounds + 1) < self._attempts:
                wait = max(backoff(rounds - 1), min(asked, _MAX_BACKOFF))
            else:
                break

            with suppress(DeadlineExceededError):  # The check adds the causes to this error.
                await self.io.sleep(wait)
            _check_deadline(failures)
        causes = _describe_failures(failures)
        if keyless:
            raise CannotSignError(f"the read needs a member with the signing key: {causes}")
        # A member that is down must not hide that the others lack only a store.
        failure = next(filter(is_store_failure, failures.values()), failure)
        unavailable = UnavailableError(f"no endpoint served the request: {causes}")
        if request.attempts.may_be_applied:
            raise outcome_unknown(unavailable, request.headers.get("Idempotency-Key")) from failure
        checks = [cause for cause in failures.values() if isinstance(cause, FailedCheckError)]
        if len(checks) == len(failures):
            _raise_failed_checks(checks, causes)
        raise unavailable from failure

    async def _clear_suspect(self, endpoint: int) -> None:
        if self.guard:
            await self._suspects.clear(endpoint, self.guard.check_endpoint)

    def _prefer(self, endpoint: int, leader: int | None) -> None:
        """Start later calls at an endpoint, unless a write has chosen it for being the leader."""
        if endpoint != leader:
            self._preferred = endpoint

    def _iterate_round(self, only: list[int], leader: int | None) -> Iterator[int]:
        """Yield each endpoint once. The watchdog may change the preferred one meanwhile."""
        untried = list(only or range(len(self.endpoints)))
        if leader is not None and leader in untried:
            untried.remove(leader)
            yield leader
        while untried:
            yield untried.pop(bisect_left(untried, self._preferred) % len(untried))

    async def read_chunk(self, exchange: Exchange) -> bytes:
        self.check_open()
        try:
            return await exchange.read()
        except (httpx.TransportError, OSError) as error:
            # A response has begun, so no error can show that the request was not sent.
            raise LinkError(str(self._describe(error))) from None

    async def _attempt_with_renewal(self, endpoint: int, request: Request) -> Response:
        """Make an attempt, and another if it failed with credentials that have since changed."""
        used = self.credentials.refresh()
        try:
            response = await self._attempt(endpoint, request)
        except LinkError as error:
            if self.credentials.refresh(is_urgent=True) == used:
                raise
            if request.is_write and decide(error, is_stream=request.is_stream).may_be_applied:
                raise  # The caller decides whether the write is sent again.
        except ServerError as error:
            if error.status != 401 or not await self._await_renewal(used):
                raise
        else:
            self._accepted = used
            return response
        return await self._attempt(endpoint, request)

    async def _await_renewal(self, rejected: int) -> bool:
        """Report whether the credentials have changed. Wait for that once, if they used to work."""
        may_change = self._accepted == rejected and self.credentials.has_secret_file
        polls = _NEW_SECRET_POLLS if may_change else 0
        while self.credentials.refresh(is_urgent=True) == rejected:
            if (polls := polls - 1) < 0:
                self._accepted = None
                return False
            await self.io.sleep(_NEW_SECRET_INTERVAL)
        return True

    async def _attempt(self, endpoint: int, request: Request) -> Response:
        self.check_open()
        timeout = limit_wait(self._timeout)
        timeouts = dict.fromkeys(("connect", "read", "write", "pool"), timeout)
        if self.guard and self._generations[endpoint] < self._generation:
            # Such an endpoint gets no request for a checkpoint, which would cause this otherwise.
            self.guard.reread()
        if self._generations[endpoint] < self._generation:
            await self._confirm_generation(endpoint, timeouts)

        added = position_header(current_trail().required)
        if request.is_write:
            added |= request.attempts.begin(request.headers)
        if added:
            request = replace(request, headers=request.headers | added)

        try:
            return await self._exchange(endpoint, request, timeouts)
        except BaseException as error:  # A cancelled or interrupted attempt counts too.
            if request.is_write:
                request.attempts.record_failure(error, is_stream=request.is_stream)
            raise

    async def _exchange(
        self, endpoint: int, request: Request, timeouts: dict[str, float]
    ) -> Response:
        """Send a request, and return its response or raise its problem."""
        trail = current_trail()
        exchange = await self._start(endpoint, request, timeouts)
        self.last_responder = endpoint
        self._leader.observe(endpoint, exchange)
        trail.observe(exchange.headers.get("X-Scribe-List"))
        # A failure may be a proxy's, and a node's own reports whether a write was applied.
        is_from_node = exchange.status < 300 or "X-Scribe-Region" in exchange.headers
        if is_from_node and not self._note_generation(endpoint, exchange) and exchange.status < 500:
            await exchange.close()
            raise LinkError(_REPLACED)
        self.report_hint(exchange.headers.get("X-Scribe-Hint", ""))
        if request.is_watch and exchange.status == 200:
            timeouts["read"] = max(self._timeout, _WATCH_SILENCE)
            stream = Response(exchange.headers, unread=exchange, endpoint=endpoint)
            try:
                check_form(request, stream)
            except ProtocolError:
                await exchange.close()
                raise
            return stream
        is_success = 200 <= exchange.status < 300
        if "X-Scribe-Applied" in exchange.headers and "consistency=" not in request.target:
            self.has_used_archive = True
        try:
            has_result = is_success or exchange.status in (_NOT_FOUND, request.reads_status)
            if has_result and _is_behind(exchange.headers, request.least_size):
                # Its true response may contradict a proof, so it must not reach that comparison.
                raise RollbackError(
                    f"the read needs {request.least_size} entries, but a server that has fewer has "
                    "served a part of it; retry once it has caught up, or use another node"
                )
            if not is_success and exchange.status != request.reads_status:
                body = await self._read_body(exchange, _MAX_PROBLEM_BYTES, None)
                text = self.credentials.redact(body.decode(errors="replace"))
                problem = parse_problem(exchange.status, exchange.headers, text)
                raise reject_stray_statement(request.target, problem)
            if is_success:
                body = await self._read_body(exchange, request.limit, request.sink)
            else:
                # The caller parses this problem, so it must not go to the sink of a value.
                body = await self._read_body(exchange, _MAX_PROBLEM_BYTES, None)
        finally:
            await exchange.close()
        response = Response(exchange.headers, body, status=exchange.status)
        check_form(request, response)
        if request.check:
            request.check(response)
        return response

    def _note_generation(self, endpoint: int, exchange: Exchange) -> bool:
        """Record an endpoint's generation, and report whether it is the newest."""
        if len(self.endpoints) == 1:
            return True
        generation = parse_digits(exchange.headers.get("X-Scribe-Generation", "")) or 0
        self._generations[endpoint] = generation
        self._generation = max(self._generation, generation)
        return generation == self._generation

    async def _confirm_generation(self, endpoint: int, timeouts: dict[str, float]) -> None:
        """Check that an endpoint has joined the new cluster. The former one would lose a write."""
        try:
            exchange = await self._start(endpoint, Request("GET", "/health"), timeouts)
        except LinkError as error:
            raise LinkError(str(error), sent="nothing") from None
        await exchange.close()
        if not self._note_generation(endpoint, exchange):
            raise LinkError(_REPLACED, sent="nothing")

    async def _start(self, endpoint: int, request: Request, timeouts: dict[str, float]) -> Exchange:
        """Send a request, and return once the headers of the response have arrived."""
        url, body = self.endpoints[endpoint], request.body

        def send(
            content: bytes | Iterator[bytes] | None, extra: dict[str, str]
        ) -> Awaitable[Exchange]:
            data = self.io.wrap_body(content) if isinstance(content, Iterator) else content
            headers = request.headers | extra
            built = self.route.build(request.method, url, request.target, headers, data, timeouts)
            if self._watchdog:
                return self._watchdog.send(self.io, endpoint, built)
            return self.io.send(built)

        if not isinstance(body, Spool) and len(body or b"") < _LARGE_BODY:
            try:
                return await send(body, {})
            except (httpx.TransportError, OSError) as error:
                raise self._describe(error) from None
        upload = Upload(body or b"")
        length = {"Content-Length": str(upload.size)}
        try:
            return await send(upload.chunks(), length)
        except (httpx.TransportError, OSError) as error:
            failure = self._describe(error)
            is_timeout = isinstance(error, httpx.TimeoutException)

        if failure.sent == "nothing" or upload.is_complete:
            raise failure
        failure.sent = "part"
        if is_timeout:
            raise failure

        # A server that rejects a request early resets the connection, and asyncio discards the
        # response. Sending only the headers recovers it, and cannot apply the write.
        timeouts["read"] = min(self._timeout, _EARLY_REJECTION_TIMEOUT)
        with suppress(httpx.TransportError, OSError):
            exchange = await send(withhold_body(), length | {"Expect": "100-continue"})
            if not decide(failure, is_stream=request.is_stream).may_be_applied:
                return exchange
            if exchange.status == TOO_LARGE and request.on_break:
                request.on_break(upload.sent_bytes)
                return exchange
            await exchange.close()
        raise failure

    async def _read_body(self, exchange: Exchange, limit: int, sink: Spool | None) -> bytes:
        chunks: list[bytes] = []
        size, deadline = 0, time.monotonic() + self._timeout
        if sink:
            sink.clear()
        while chunk := await self.read_chunk(exchange):
            size += len(chunk)
            if size > limit:
                raise ProtocolError(f"the response has more than {limit} bytes")
            if time.monotonic() > deadline + size / _MIN_BYTES_PER_SECOND:
                raise LinkError("the response is arriving too slowly")
            (sink.write if sink else chunks.append)(chunk)
        return b"".join(chunks)

    def _describe(self, error: Exception) -> LinkError:
        if isinstance(error, HangError):
            return LinkError(str(error), sent="all" if error.was_sent else "nothing")
        if isinstance(error, httpx.TimeoutException):
            within = "the deadline" if is_past_deadline() else f"{self._timeout:g} s"
            text = f"no response within {within}"
            is_connecting = isinstance(error, httpx.ConnectTimeout)
            return LinkError(text, sent="nothing" if is_connecting else "all")

        # The transports are the client's own and never retry, so their error covers the attempt.
        text = self.credentials.redact(str(error)) or "the connection was lost"
        is_unsent = isinstance(error, httpx.ConnectError | httpx.ProxyError) or (
            not isinstance(error, httpx.ProtocolError) and _REJECTED_CERTIFICATE.search(text)
        )
        return LinkError(text, sent="nothing" if is_unsent else "all")

    def check_open(self) -> None:
        if self._is_closed:
            raise ClosedError("the client is closed")


def _check_deadline(failures: dict[httpx.URL, Exception]) -> None:
    """Raise DeadlineExceededError, with the failures of the attempts, if no time remains."""
    try:
        limit_wait(0)
    except DeadlineExceededError as error:
        raise DeadlineExceededError(f"{error}: {_describe_failures(failures)}") from None


def _describe_failures(failures: dict[httpx.URL, Exception]) -> str:
    return "; ".join(f"{url}: {cause}" for url, cause in failures.items())


def _is_behind(headers: httpx.Headers, size: int) -> bool:
    """Report whether a server states that it has fewer entries.

    A node states its size in a stale read, and an archive reader in every read.
    """
    applied = parse_digits(headers.get("X-Scribe-Applied", "")) if size else None
    return applied is not None and applied + 1 < size


def _is_final_check(error: Exception) -> bool:
    return isinstance(error, FailedCheckError) and (error.is_untrusted or error.is_rejected)


def _awaits_first_checkpoint(failures: dict[httpx.URL, Exception]) -> bool:
    """Report whether no endpoint has passed its check, and one belongs to a new ledger."""
    checks = [cause for cause in failures.values() if isinstance(cause, FailedCheckError)]
    return len(checks) == len(failures) and any(check.is_unpublished for check in checks)


def _raise_failed_checks(checks: list[FailedCheckError], causes: str) -> NoReturn:
    """Raise the error of a write for which no endpoint has passed the check."""
    for check in checks:
        if check.is_rejected:
            # The write would have failed in the same way, for example with a lost access key.
            raise check.reason
    for check in checks:
        if not check.is_untrusted and not check.is_unpublished:
            raise unchecked_endpoints(causes) from check.reason
    raise no_trusted_endpoint(causes) from checks[0].reason


def _cannot_sign(error: Exception) -> bool:
    return isinstance(error, ServerError) and error.code == "cannot_sign"


def _decide(request: Request, failure: Exception) -> Verdict:
    return decide(
        failure,
        is_stream=request.is_stream,
        earlier_may_be_applied=request.attempts.may_be_applied,
        is_late=request.attempts.is_late,
    )
