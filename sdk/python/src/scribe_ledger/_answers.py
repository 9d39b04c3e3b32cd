"""Fetches signed answers, and applies the rules for a client."""

from ._access import Access
from ._consistency import LINEARIZABLE, Consistency
from ._errors import (
    CannotSignError,
    ProofDeniedError,
    RollbackError,
    ServerError,
    StaleError,
    UnprovableError,
    require,
)
from ._own_writes import OwnWrites
from ._proof_choice import Choice
from ._proof_driver import Declined
from ._proof_fetcher import MAX_PROOF_BYTES, ProofFetcher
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
from ._trust import Trust
from ._wire import Request, position_header
lazy from ._answer_log import AnswerLog

_ROUTE = "/v1/proof/answer"
WITH_VALUES = _ROUTE + "?values=1"  # a target of `fetch`


class Answers:
    """Safe for concurrent use."""

    def __init__(
        self,
        fetcher: ProofFetcher,
        trust: Trust,
        own: OwnWrites,
        access: Access,
        max_age: float | None,
        log: AnswerLog | None,
    ) -> None:
        self._fetcher = fetcher
        self._trust = trust
        self._own = own
        self._access = access
        self._max_age = max_age
        self._log = log
        self._view = HeldView(trust)

    @repeat_if_retired
    async def ask(
        self,
        choice: Choice,
        question: Question,
        consistency: Consistency,
        *,
        least: int = 0,
        position: str | None = None,
    ) -> SignedAnswer | Declined:
        """Return a current answer, for a read for which `choose_proof` has selected one."""
        assert choice.proof == "answer"
        known, end = self._own.known_size, question.size
        known = min(known, end or known)
        prefixes = self._access.limit.prefixes
        asked = encode_question(question, max(known, least), consistency.is_stale)
        try:
            shown = await self._exchange([], asked, position, consistency)
        except CannotSignError as error:
            return Declined(error)
        except ServerError as error:
            require(question.search or error.code != "index_not_found", "the server withholds it")
            raise
        except ProofDeniedError as error:
            is_outside = not all(has_key(prefixes, key) for key in question.named_keys)
            raise (is_outside and error.__cause__) or error from None
        answer = SignedAnswer(shown, question, asked, question.befores)
        if not await self.accept(choice, answer, consistency):
            return Declined(UnprovableError("the access key has lost its prefixes during the read"))
        if (size := shown.checkpoint.size) < min(known, self._own.known_size):
            raise RollbackError(
                f"the client knows of {known} entries, but the server has only {size}; retry once "
                "it has caught up, or use another node"
            )
        max_age = self._max_age if end != shown.size == size else None
        if max_age and not is_recent(answer.micros, max_age):
            if consistency.is_stale:  # It has the time of its newest entry, which can be old.
                return await self.ask(
                    choice, question, LINEARIZABLE, least=least, position=position
                )
            raise StaleError("the answer is not within max_age; check the clocks, or raise max_age")
        return answer

    async def accept(self, choice: Choice, answer: SignedAnswer, consistency: Consistency) -> bool:
        """Check the signature and the scope. Report whether the reason for the choice remains."""
        statement = answer.compute_statement()
        await self._trust.check_note(answer.compute_note(statement), consistency)
        own = (await self._access.prove(consistency, answer.prefixes)).prefixes
        if not choice.has_consent:
            if not own:  # The access key was replaced or widened, and can now get full proofs.
                return False
            require(answer.prefixes, "the answer is for another access key")
        if answer.scope:
            check_scope(answer.prefixes, answer.scope, own)
        if self._log:
            await self._log.keep(statement, answer.shown.signatures)
        return True

    def is_only_erased(self, answer: SignedAnswer) -> bool:
        """Report whether it is signed that all uncovered documents of a query are erased."""
        if not answer.coverage.uncovered:
            return False
        note = answer.compute_only_erased_note()
        return note is not None and self._trust.is_trusted(note)

    @repeat_if_retired
    async def fetch(
        self, included: list[int], target: str = _ROUTE, consistency: Consistency = LINEARIZABLE
    ) -> Included:
        """Prove the entries with some ascending seqs. This needs no member that signs."""
        return await self._exchange(included, b"", None, consistency, target)

    async def _exchange(
        self,
        included: list[int],
        asked: bytes,
        position: str | None,
        consistency: Consistency,
        target: str = _ROUTE,
    ) -> Included:
        headers, sent = position_header(position) | {"Content-Type": MEDIA_TYPE}, self._view.get()
        for held in sent, sent._replace(view=View()):  # The first view may become invalid.
            body = encode_request(held.size, held.view, included, asked)
            request = Request("POST", target, headers, body, MAX_PROOF_BYTES)
            response = parse_response((await self._fetcher.send(request, consistency)).body)
            if await self._view.accept(response.proof, held, consistency):
                break
        require(not response.question, "the response answers another question")
        self._view.keep(shown := Included(response, held.view), held)
        return shown
