"""Fetches signed answers, and applies the rules for a client."""

import time

from ._access import Access
from ._answer_log import UNLIMITED, AnswerLog
from ._consistency import current_stale_read, reading
from ._errors import (
    CannotSignError,
    ProofDeniedError,
    RollbackError,
    ServerError,
    StaleError,
    require,
)
from ._own_writes import OwnWrites
from ._proofs.answer import (
    MEDIA_TYPE,
    Included,
    SignedAnswer,
    encode_question,
    encode_request,
    parse_response,
)
from ._proofs.binary import Question
from ._proofs.prefixes import check_scope, has_key
from ._proofs.stateproof import View
from ._records import is_recent
from ._retired import repeat_if_retired
from ._state_prover import HeldView
from ._trust import MAX_PROOF_BYTES, Trust
from ._wire import Request, position_header

_ROUTE = "/v1/proof/answer"
_PAUSE = 60  # seconds for which an access key with neighbor proofs uses them, if no member signs


class Answers:
    """Safe for concurrent use."""

    def __init__(
        self, trust: Trust, own: OwnWrites, access: Access, max_age: float | None, consent: bool
    ) -> None:
        self._trust, self._own, self._access = trust, own, access
        self._max_age, self._has_consent = max_age, consent
        self._view, self._paused_until = HeldView(trust), 0.0
        self.log: AnswerLog | None = None

    async def are_used(self) -> bool:
        limit = await self._access.prove()
        is_used = bool(limit.prefixes) or self._has_consent
        if self.log and not is_used:
            self.log.warn_if_empty(UNLIMITED)
        return is_used

    @repeat_if_retired
    async def ask(
        self, question: Question, least: int = 0, position: str | None = None, consent: bool = False
    ) -> SignedAnswer | None:
        """Return a current answer, or None if the caller must use other proofs."""
        known, end = self._own.known_size, question.size
        limit, known = await self._access.prove(), min(known, end or known)
        has_json = limit.has_neighbor_proofs and not question.changes and not consent
        is_used = consent or await self.are_used()
        if not is_used or (has_json and time.monotonic() < self._paused_until):
            return None
        asked = encode_question(question, max(known, least), bool(current_stale_read()))
        try:
            shown = await self._exchange([], asked, position)
        except CannotSignError:
            if not has_json:
                raise
            self._paused_until = time.monotonic() + _PAUSE
            return None
        except ServerError as error:
            require(question.search or error.code != "index_not_found", "the server withholds it")
            raise
        except ProofDeniedError as error:
            is_outside = not all(has_key(limit.prefixes, key) for key in question.named_keys)
            raise (is_outside and error.__cause__) or error from None
        answer = SignedAnswer(shown, question, asked)
        if not await self.accept(answer, consent):
            return None
        if (size := shown.checkpoint.size) < min(known, self._own.known_size):
            raise RollbackError(
                f"the client knows of {known} entries, but the server has only {size}; retry once "
                "it has caught up, or use another node"
            )
        max_age = self._max_age if end != shown.size == size else None
        if max_age and not is_recent(answer.micros, max_age):
            if current_stale_read():  # It has the time of its newest entry, which can be old.
                with reading(None):
                    return await self.ask(question, least, position, consent)
            raise StaleError("the answer is not within max_age; check the clocks, or raise max_age")
        return answer

    async def demand(self, question: Question) -> SignedAnswer:
        """Like `ask`, whatever the access key."""
        answer = await self.ask(question, consent=True)
        assert answer
        return answer

    async def accept(self, answer: SignedAnswer, consent: bool = False) -> bool:
        """Check the signature and the scope. Report whether the client still takes answers."""
        statement = answer.compute_statement()
        await self._trust.check_note(answer.compute_note(statement))
        own = (await self._access.prove(answer.prefixes)).prefixes
        consent = consent or self._has_consent
        if not own and not consent:
            return False
        require(answer.prefixes or consent, "the answer is for another access key")
        if answer.scope:
            check_scope(answer.prefixes, answer.scope, own)
        if self.log:
            await self.log.keep(statement, answer.shown.signatures)
        return True

    @repeat_if_retired
    async def fetch(self, included: list[int], target: str = _ROUTE) -> Included:
        """Prove the entries with some ascending seqs. This needs no member that signs."""
        return await self._exchange(included, b"", None, target)

    async def _exchange(
        self, included: list[int], asked: bytes, position: str | None, target: str = _ROUTE
    ) -> Included:
        headers, sent = position_header(position) | {"Content-Type": MEDIA_TYPE}, self._view.get()
        for held in sent, sent._replace(view=View()):  # The first view may become invalid.
            body = encode_request(held.size, held.view, included, asked)
            request = Request("POST", target, headers, body, MAX_PROOF_BYTES)
            response = parse_response((await self._trust.send(request)).body)
            if await self._view.accept(response.proof, held):
                break
        require(not response.question, "the response answers another question")
        self._view.keep(shown := Included(response, held.view), held)
        return shown
