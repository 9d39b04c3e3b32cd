"""What the attempts of a write show about its outcome, and what a resend states about them.

See docs/reference/retries.md. The cases are in sdk/testdata/outcomes.json.
"""

import time
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal, NamedTuple

from ._errors import ServerError, is_mismatch

RETENTION_HEADER = "X-Scribe-Idempotency-Retention"
_AGE_HEADER = "X-Scribe-Resend-Age"

_DEFAULT_RETENTION = 24 * 3600  # seconds, for a request that asks for none
_RETENTION_MARGIN = 30  # seconds in which a resend can reach the log
_TRANSIENT_STATUSES = 429, 502, 503, 504
_UNKNOWN_CODES = "outcome_unknown", "internal"
# A proxy can send these after it has forwarded the request.
_AMBIGUOUS_STATUSES = 408, 429, 499
# These ask for the request elsewhere, whereas 303 can point to the result of a write.
_REDIRECT_STATUSES = 301, 302, 307, 308
_BOOT_CLOCK: int | None = getattr(time, "CLOCK_BOOTTIME", None)

type Sent = Literal["nothing", "part", "all"]


class LinkError(Exception):
    """A connection failed. `sent` is how much of the request the server may have received."""

    def __init__(self, message: str, *, sent: Sent = "all") -> None:
        super().__init__(message)
        self.sent = sent


class Verdict(NamedTuple):
    """Whether another attempt may succeed, and what is known about the whole call.

    "forgotten" is an unknown outcome that no resend can resolve.
    """

    can_retry: bool
    outcome: Literal["not_applied", "unknown", "forgotten"]

    @property
    def may_be_applied(self) -> bool:
        return self.outcome != "not_applied"


def decide(
    failure: BaseException,
    *,
    is_stream: bool = False,
    earlier_may_be_applied: bool = False,
    is_late: bool = False,
    mismatch_settles: bool = True,
) -> Verdict:
    """Evaluate the failure of an attempt. This function is pure.

    A mismatch must not settle an idempotency key that no other request can have: it then means
    that an altered attempt was applied.
    """
    if _is_forgotten(failure, is_late):
        return Verdict(False, "forgotten")

    can_retry = is_transient(failure)
    if not _shows_not_applied(failure, is_stream):
        return Verdict(can_retry, "unknown")

    is_final = isinstance(failure, ServerError) and failure.final
    settles_earlier = is_final or (mismatch_settles and is_mismatch(failure))
    if earlier_may_be_applied and not settles_earlier:
        return Verdict(can_retry, "unknown")

    return Verdict(can_retry, "not_applied")


def is_transient(error: BaseException) -> bool:
    return not isinstance(error, ServerError) or error.status in _TRANSIENT_STATUSES


def _is_forgotten(failure: BaseException, is_late: bool) -> bool:
    if not isinstance(failure, ServerError):
        return False

    has_lost_age = is_late and failure._ledger_code == "bad_request"
    return failure._is_forgotten or has_lost_age


def _shows_not_applied(failure: BaseException, is_stream: bool) -> bool:
    """Report whether a failure is evidence that its own attempt has applied nothing."""
    if isinstance(failure, LinkError):
        # A node applies the lines of a stream as they arrive, and other bodies only as a whole.
        return failure.sent == "nothing" or (failure.sent == "part" and not is_stream)

    if not isinstance(failure, ServerError):  # for example, a malformed success or a cancellation
        return False

    if failure._ledger_code:
        return failure._ledger_code not in _UNKNOWN_CODES

    is_rejected = 400 <= failure.status < 500 and failure.status not in _AMBIGUOUS_STATUSES
    return is_rejected or failure.status in _REDIRECT_STATUSES


class Instant(NamedTuple):
    """The readings of all clocks, in seconds."""

    wall: float
    monotonic: float
    boot: float

    @classmethod
    def now(cls) -> Instant:
        boot = 0.0 if _BOOT_CLOCK is None else time.clock_gettime(_BOOT_CLOCK)
        return cls(time.time(), time.monotonic(), boot)

    def since(self, earlier: Instant) -> float:
        """Return the longest time that a clock has measured.

        A suspension can stop the monotonic clock, and the wall clock can be set back.
        """
        return max(0.0, *(end - start for start, end in zip(earlier, self, strict=True)))


@dataclass(slots=True)
class Attempts:
    """The attempts of one request that writes. Not safe for concurrent use."""

    states_age: bool = False  # Only its idempotency key keeps a resend from being applied again.
    may_be_applied: bool = False
    has_broken: bool = False  # An attempt has got a 5xx or has lost its connection.
    is_late: bool = False  # The latest attempt is rejected if it arrives without its age.
    first: Instant | None = None
    latest: Instant | None = None
    first_unknown: Instant | None = None  # from which the age counts
    retention: int = _DEFAULT_RETENTION
    earlier: Attempts | None = None  # of the failed call that this one repeats

    def begin(self, headers: dict[str, str]) -> dict[str, str]:
        """Note that a request with these headers is about to be sent. Return those to add."""
        asked = headers.get(RETENTION_HEADER, "")
        self.retention = int(asked or _DEFAULT_RETENTION)
        self.latest = Instant.now()
        self.first = self.first or self.latest
        age_start = self.first_unknown
        if self.earlier:
            # The ledger remembers the earlier call only for that call's retention.
            self.first = self.earlier.first
            self.retention = self.earlier.retention
            age_start = self.earlier.first

        is_resend = self.first_unknown is not None
        if not self.states_age or not is_resend or age_start is None:
            return {}

        age_ms = round(self.latest.since(age_start) * 1000)
        added = {_AGE_HEADER: str(age_ms)}
        if self.retention != _DEFAULT_RETENTION:
            # A repeated call asks for no retention, but its resend must state the earlier call's.
            asked = str(self.retention)
            added[RETENTION_HEADER] = asked

        self.is_late = age_ms >= (self.retention - _RETENTION_MARGIN) * 1000
        if self.is_late:
            # A node rejects this if a proxy drops the age, and so does not write again.
            added[RETENTION_HEADER] = f"{asked};needs-age"
        return added

    def record_failure(self, failure: BaseException, *, is_stream: bool) -> None:
        """Account for the failure of the latest attempt."""
        is_lost = isinstance(failure, LinkError) and failure.sent != "nothing"
        is_server_failure = isinstance(failure, ServerError) and failure.status >= 500
        if is_lost or is_server_failure:
            self.has_broken = True

        if decide(failure, is_stream=is_stream).may_be_applied:
            self.may_be_applied = True

        # A proxy that retries by itself may have hidden an applied attempt behind a 5xx.
        is_line = isinstance(failure, ServerError) and failure._is_line
        if self.may_be_applied or (is_server_failure and not is_line):
            self.start_age()

    def is_retained(self) -> bool:
        """Report whether the retention of the first attempt is still running."""
        return self.first is not None and Instant.now().since(self.first) < self.retention

    def start_age(self) -> None:
        """Count the age from the latest attempt, unless an earlier one may have been applied."""
        self.first_unknown = self.first_unknown or self.latest

    def compute_repeat_until(self, *, is_forgotten: bool) -> datetime:
        """Return the end of the retention, as a time of the wall clock as it is set now."""
        now = Instant.now()
        remaining = self.retention - now.since(self.first or now)
        if is_forgotten:
            remaining = min(remaining, 0)
        return datetime.fromtimestamp(now.wall + remaining, UTC)
