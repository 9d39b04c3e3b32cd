"""Sends requests to a ledger's endpoints, with retries. It knows nothing about proofs."""

import logging
import math
import random
import re
import time
from collections.abc import Awaitable, Iterator
from contextlib import suppress

import httpx

from ._credentials import Credentials
from ._errors import (
    ProtocolError,
    ServerError,
    UnavailableError,
    outcome_unknown,
    reject_stray_statement,
)
from ._io import IO, Exchange, withhold_body
from ._streams import Spool, Upload
from ._wire import Request, Response, parse_problem

_MIN_BACKOFF, _MAX_BACKOFF = 0.1, 2.0
_MAX_RATE_LIMIT_WAIT = 60
_MIN_RETENTION = 600
_MAX_PROBLEM_BYTES = 1 << 20
_MIN_BYTES_PER_SECOND = 16 << 10
_LARGE_BODY = 1 << 20
_EARLY_REJECTION_TIMEOUT = 2
_WATCH_SILENCE = 30  # three heartbeats

_LOG = logging.getLogger("scribe_ledger")

# With TLS 1.3, a client learns that its certificate was rejected only after it has sent a request.
_REJECTED_CERTIFICATE = re.compile(r"ALERT_(\w*CERTIFICATE|UNKNOWN_CA)")


class LinkError(Exception):
    """A connection failed. `was_sent` indicates that the server may have received the request."""

    def __init__(self, message: str, *, was_sent: bool = True) -> None:
        super().__init__(message)
        self.was_sent = was_sent


def backoff(attempt: int, least: float = _MIN_BACKOFF, most: float = _MAX_BACKOFF) -> float:
    """Return the wait after a failed attempt, counting from 0."""
    return min(most, least * (1 << min(attempt, 30))) * random.uniform(0.5, 1)


def is_transient(error: Exception) -> bool:
    return not isinstance(error, ServerError) or error.status in (429, 502, 503, 504)


class Transport:
    def __init__(
        self,
        layer: IO,
        endpoints: list[httpx.URL],
        credentials: Credentials,
        timeout: float,
        attempts: int,
    ) -> None:
        self.io = layer
        self.endpoints = endpoints
        self.credentials = credentials
        self._timeout = timeout
        self._attempts = attempts
        self._preferred = 0  # the endpoint that the next call tries first
        self._is_closed = False
        self._last_hint = ""  # every page of a list repeats its hint

    async def close(self) -> None:
        self._is_closed = True
        await self.io.close()

    def report_hint(self, hint: str) -> None:
        """Log a hint about a query, unless it is empty or repeats the previous one."""
        if hint and hint != self._last_hint:
            self._last_hint = hint
            _LOG.warning("hint: %s", hint)

    def retention_header(self) -> dict[str, str]:
        """Ask the ledger to remember a generated idempotency key as long as retries can last."""
        seconds = self._attempts * (len(self.endpoints) * 3 * self._timeout + _MAX_BACKOFF)
        seconds = min(max(seconds + _MAX_RATE_LIMIT_WAIT, _MIN_RETENTION), 1 << 31)
        return {"X-Scribe-Idempotency-Retention": str(math.ceil(seconds))}

    def prefer_next_endpoint(self) -> None:
        self._preferred = (self._preferred + 1) % len(self.endpoints)

    async def send(self, request: Request) -> Response:
        """Try the endpoints in rounds, until one gives a final response."""
        failures: dict[httpx.URL, Exception] = {}
        may_be_applied = False
        first, count = self._preferred, len(self.endpoints)
        rounds = limited = 0
        while True:
            for index in (i % count for i in range(first, first + count)):
                url = self.endpoints[index]
                try:
                    response = await self._attempt(url, request)
                except (LinkError, ServerError, ProtocolError) as error:
                    failures[url] = failure = error
                else:
                    self._preferred = index
                    return response
                may_be_applied |= request.is_write and _may_be_applied(failure)
                if isinstance(failure, ProtocolError) and not request.is_write:
                    raise failure
                if not is_transient(failure):
                    if may_be_applied:
                        key = request.headers.get("Idempotency-Key")
                        raise outcome_unknown(failure, key) from failure
                    self._preferred = index
                    raise failure
                self._preferred = (index + 1) % count
            asked = failure.retry_after if isinstance(failure, ServerError) else 0
            is_limited = isinstance(failure, ServerError) and failure.status == 429
            if is_limited and 0 < asked <= _MAX_RATE_LIMIT_WAIT - limited and self._attempts > 1:
                limited += asked
                await self.io.sleep(asked)
            elif (rounds := rounds + 1) < self._attempts:
                await self.io.sleep(max(backoff(rounds - 1), min(asked, _MAX_BACKOFF)))
            else:
                break
        causes = "; ".join(f"{url}: {cause}" for url, cause in failures.items())
        unavailable = UnavailableError(f"no endpoint served the request: {causes}")
        if may_be_applied:
            raise outcome_unknown(unavailable, request.headers.get("Idempotency-Key")) from failure
        raise unavailable from failure

    async def read_chunk(self, exchange: Exchange) -> bytes:
        self._check_open()
        try:
            return await exchange.read()
        except (httpx.TransportError, OSError) as error:
            raise self._describe(error) from None

    async def _attempt(self, url: httpx.URL, request: Request) -> Response:
        self._check_open()
        timeouts = dict.fromkeys(("connect", "read", "write", "pool"), self._timeout)
        exchange = await self._start(url, request, timeouts)
        self.report_hint(exchange.headers.get("X-Scribe-Hint", ""))
        if request.is_watch and exchange.status == 200:
            timeouts["read"] = max(self._timeout, _WATCH_SILENCE)
            return Response(exchange.headers, unread=exchange)
        try:
            if not 200 <= exchange.status < 300 and exchange.status != request.reads_status:
                body = await self._read_body(exchange, _MAX_PROBLEM_BYTES, None)
                text = self.credentials.redact(body.decode(errors="replace"))
                problem = parse_problem(exchange.status, exchange.headers, text)
                raise reject_stray_statement(request.target, problem)
            body = await self._read_body(exchange, request.limit, request.sink)
        finally:
            await exchange.close()
        response = Response(exchange.headers, body, status=exchange.status)
        if request.check:
            request.check(response)
        return response

    async def _start(
        self, url: httpx.URL, request: Request, timeouts: dict[str, float]
    ) -> Exchange:
        """Send a request, and return once the headers of the response have arrived."""
        headers, body = self.credentials.authorize(request.headers), request.body

        def send(
            content: bytes | Iterator[bytes] | None, extra: dict[str, str]
        ) -> Awaitable[Exchange]:
            # httpx would normalize a target that is part of the URL.
            target = url.raw_path.rstrip(b"/") + request.target.encode()
            return self.io.send(
                httpx.Request(
                    request.method,
                    url,
                    headers=[(k.encode(), v.encode()) for k, v in (headers | extra).items()],
                    content=self.io.wrap_body(content)
                    if isinstance(content, Iterator)
                    else content,
                    extensions={"target": target, "timeout": timeouts},
                )
            )

        # A node applies the lines of a stream as they arrive, and any other body only as a whole.
        if not isinstance(body, Spool) and (len(body or b"") < _LARGE_BODY or request.is_stream):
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
            if upload.is_complete or not failure.was_sent:
                raise failure from None
            if not isinstance(error, httpx.TimeoutException):
                # A node that rejects a request early resets the connection, and asyncio discards
                # the response. Sending only the headers recovers it, and cannot apply the write.
                timeouts["read"] = min(self._timeout, _EARLY_REJECTION_TIMEOUT)
                with suppress(httpx.TransportError, OSError):
                    return await send(withhold_body(), length | {"Expect": "100-continue"})
            raise LinkError(str(failure), was_sent=False) from None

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
        if isinstance(error, httpx.TimeoutException):
            was_sent = not isinstance(error, httpx.ConnectTimeout)
            return LinkError(f"no response within {self._timeout:g} s", was_sent=was_sent)
        text = self.credentials.redact(str(error)) or "the connection was lost"
        is_unsent = isinstance(error, httpx.ConnectError) or (
            not isinstance(error, httpx.ProtocolError) and _REJECTED_CERTIFICATE.search(text)
        )
        return LinkError(text, was_sent=not is_unsent)

    def _check_open(self) -> None:
        if self._is_closed:
            raise RuntimeError("the client is closed")


def _may_be_applied(error: Exception) -> bool:
    if isinstance(error, ServerError):
        is_failure = error.status >= 500 or error.status == 429
        return is_failure and error.code in ("", "outcome_unknown", "internal")
    return not isinstance(error, LinkError) or error.was_sent
