"""Decides a question with a signed answer or a state proof, which take the same questions."""

from typing import NamedTuple

from ._access import Access
from ._age import AgeCheck
from ._answers import Answers
from ._consistency import Consistency
from ._errors import ServerError, UnsignedError, require
from ._own_writes import OwnWrites
from ._proof_choice import Choice
from ._proof_driver import Declined
from ._proofs.answer import SignedAnswer
from ._proofs.binary import Question
from ._proofs.stateproof import ShownEntries, ShownState
from ._records import Records
from ._results import Proven
from ._state_prover import StateProver
from ._trust import Trust


class Decided(NamedTuple):
    """`results` finds the versions that a question selects, and `shown` has their values."""

    results: ShownState | SignedAnswer
    proven: Proven
    shown: ShownEntries


class Questions:
    def __init__(
        self,
        answers: Answers,
        states: StateProver,
        trust: Trust,
        own: OwnWrites,
        access: Access,
        records: Records,
        age: AgeCheck,
    ) -> None:
        self._answers = answers
        self._states = states
        self._trust = trust
        self._own = own
        self._access = access
        self._records = records
        self._age = age

    async def decide(
        self, choice: Choice, question: Question, consistency: Consistency
    ) -> Decided | Declined:
        """Decide a question in a state that covers the pin and the client's writes, up to as_of."""
        if choice.proof == "state":
            return await self._prove_state(choice, question, consistency)
        answer = await self._answers.ask(choice, question, consistency)
        if isinstance(answer, Declined):
            return answer
        shown = answer.shown
        return Decided(answer, choice.to_proven(shown.checkpoint, shown.size), shown)

    async def _prove_state(
        self, choice: Choice, question: Question, consistency: Consistency
    ) -> Decided | Declined:
        had_pin = self._trust.pin is not None
        pinned, known, end = self._trust.size, self._own.known_size, question.size
        at_least = min(known, end or known)
        try:
            state = await self._states.fetch(question, at_least, consistency)
        except UnsignedError:
            if had_pin:
                raise
            # A new ledger may not have signed anything yet.
            await self._trust.fetch_current(consistency)
            return await self._prove_state(choice, question, consistency)
        if isinstance(state, Declined):
            may_be_behind = isinstance(state.cause, ServerError) and state.cause.status == 400
            if may_be_behind and pinned:
                # For a segment proof the node appends a record, which makes a rollback a fork.
                await self._trust.fetch_current(consistency)
            return state
        under = state.checkpoint
        require(under.size >= at_least, "the proof covers too few entries")
        is_requested = state.size == question.size_under(under)
        require(is_requested, "the proof is for another state than requested")
        # Only an access key without prefixes gets a state proof, so older limits no longer apply.
        self._access.least_seq = pinned
        if state.size != end:  # Otherwise later entries cannot change the result.
            if state.tail:
                self._records.remember(state.tail[-1])
            await self._age.check(under, state.size, consistency)
        return Decided(state, choice.to_proven(under, state.size), state)
