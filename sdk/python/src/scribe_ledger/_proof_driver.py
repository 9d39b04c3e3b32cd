"""Obtains the proof that `choose_proof` selects, and asks again if the server declines it.

These responses count as declined:

- Inclusion: the server reports "not found".
- A signed answer: no endpoint has the signing key.
- A state proof: the server lacks the route, cannot make the proof, or responds with 403. A 403 also
  makes the client prove its scope again.

Any other error ends the read. That includes an invalid proof, and a 403 for any other proof or for
the scope itself. The exception is an attempt during which the client has taken over an accepted
loss. It was held to the lost history, so it is repeated.
"""

import time
from collections.abc import Awaitable, Callable, Container, Generator
from contextlib import contextmanager
from dataclasses import dataclass

from ._access import Access
from ._consistency import Consistency
from ._errors import CannotSignError, ProofDeniedError, ScribeError
from ._proof_choice import (
    AccessScope,
    Choice,
    ProofKind,
    ProofOptions,
    ProofRequest,
    ReadKind,
    ReadPoint,
    choose_proof,
)
from ._trust import Trust
lazy from ._answer_log import UNLIMITED, AnswerLog

_PAUSE = 60  # seconds for which an access key with neighbor proofs uses them, if no member signs


@dataclass(frozen=True, slots=True)
class Declined:
    """The result of an attempt that got no proof. The read raises `cause` if none remains."""

    cause: ScribeError


# Why the server has declined each proof of one read.
type Refusals = dict[ProofKind, ScribeError]


@contextmanager
def explaining_denials(declined: Refusals) -> Generator[None]:
    """Report a missing signer instead of the 403 for a full proof that was to replace an answer.

    A gateway may add an access key with prefixes. The missing signer is then the reason for the
    failure, and a watch waits for its return.
    """
    try:
        yield
    except ProofDeniedError:
        if isinstance(cause := declined.get("answer"), CannotSignError):
            raise cause from None
        raise


class ProofDriver:
    """Safe for concurrent use."""

    def __init__(
        self, trust: Trust, access: Access, options: ProofOptions, log: AnswerLog | None
    ) -> None:
        self._trust = trust
        self._access = access
        self._options = options
        self._log = log
        self._paused_until = 0.0

    @property
    def era(self) -> int:
        """The era of the pin, on which every proof depends."""
        return self._trust.era

    async def obtain[T](
        self,
        read: ReadKind,
        at: ReadPoint,
        consistency: Consistency,
        attempt: Callable[[Choice], Awaitable[T | Declined]],
        declined: Refusals | None = None,
    ) -> T:
        """Call attempt with each chosen proof, until the server supplies one.

        The pages of a list share `declined`, so that they do not ask for a proof again.
        """
        request = ProofRequest(read, at)
        if declined is None:
            declined = {}
        while True:
            # A denied proof makes `Access` prove the scope again, which can change the choice.
            scope = await self._prove_scope(request, declined, consistency)
            is_paused = time.monotonic() < self._paused_until and self._can_pause(request, scope)
            skipped: Container[ProofKind] = {"answer", *declined} if is_paused else declined
            choice = choose_proof(request, scope, self._options, skipped)
            if choice is None:
                raise list(declined.values())[-1]
            self._warn_if_log_is_unused(choice)
            era = self.era
            try:
                with explaining_denials(declined):
                    result = await attempt(choice)
            except ScribeError:
                if era == self.era:
                    raise
                declined.clear()
                continue
            if not isinstance(result, Declined):
                return result
            declined[choice.proof] = result.cause
            if isinstance(result.cause, CannotSignError) and self._can_pause(request, scope):
                self._paused_until = time.monotonic() + _PAUSE

    async def choose_first(self, read: ReadKind, at: ReadPoint, consistency: Consistency) -> Choice:
        """Return the proof that a read prefers, for a caller that does not request it itself."""
        request = ProofRequest(read, at)
        scope = await self._prove_scope(request, (), consistency)
        choice = choose_proof(request, scope, self._options, ())
        assert choice, "a read fails only after the server has declined a proof"
        self._warn_if_log_is_unused(choice)
        return choice

    async def can_read_bundles(self, consistency: Consistency) -> bool:
        """Report whether the client may complete another proof with records from bundles."""
        return (await self.choose_first("records", "newest", consistency)).proof == "bundles"

    async def _prove_scope(
        self, request: ProofRequest, declined: Container[ProofKind], consistency: Consistency
    ) -> AccessScope:
        if request.at == "version" and "inclusion" not in declined:
            # Every access key gets the same first choice, so its scope is not worth a request.
            return AccessScope()
        limit = await self._access.prove(consistency)
        return AccessScope(bool(limit.prefixes), limit.has_neighbor_proofs)

    def _can_pause(self, request: ProofRequest, scope: AccessScope) -> bool:
        """Report whether neighbor proofs can spare a read the long search for a signer."""
        if not scope.has_neighbor_proofs:
            return False
        return choose_proof(request, scope, self._options, ("answer",)) is not None

    def _warn_if_log_is_unused(self, choice: Choice) -> None:
        if not self._log or choice.proof in ("inclusion", "answer"):
            return
        may_get_answers = self._options.signed_answers or self._access.limit.prefixes
        if not may_get_answers:
            self._log.warn_if_empty(UNLIMITED)
