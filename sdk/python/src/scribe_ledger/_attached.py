"""Requests proofs together with a write, and verifies those that its receipt has."""

from base64 import b64decode
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ._answers import Answers
from ._consistency import LINEARIZABLE, RECEIPT
from ._errors import require
from ._key_prover import KeyProver
from ._operations import Operation, has_condition
from ._proof_choice import STATE, Choice
from ._proof_driver import Declined, ProofDriver
from ._proofs.answer import (
    MAX_QUESTION_BYTES,
    Included,
    SignedAnswer,
    parse_response,
    parse_write_question,
)
from ._proofs.record import Record
from ._proofs.stateproof import StateBeforeWrites, View
from ._results import Checkpoint, Proven
from ._retired import RetiredSignerError
from ._state_prover import StateProver
from ._wire import Params, parsing


class Attached:
    """The proofs of one write, or of one request of transfers. A server may omit any of them."""

    def __init__(
        self, driver: ProofDriver, states: StateProver, answers: Answers, keys: KeyProver
    ) -> None:
        self._driver = driver
        self._states = states
        self._answers = answers
        self._keys = keys
        self.sent = states.view.get()
        self.shown: Included | None = None
        self._is_list = False
        self._state: StateBeforeWrites | None = None
        self._answer: SignedAnswer | None = None
        self._answer_choice: Choice | None = None  # set once the answer has been accepted

    async def request(self, ops: Sequence[Operation], prove: bool, least: str) -> Params:
        """Return the parameters of the write. `least` suffices to prove its entries."""
        if prove and any(op.kind == "add" or has_condition(op) for op in ops):
            return await self.request_versions()
        return {"prove": least if prove else "encrypted", "since": self.sent.size or None}

    async def request_versions(self) -> Params:
        """Return the parameters of a write whose proof needs the versions that precede it."""
        choice = await self._choose_attached()
        self.sent = self._states.view.get()
        since = self.sent.size or None
        if choice.proof == "answer":
            return {"prove": "signed", "since": since}
        params: Params = {"prove": "state", "since": since}
        return params | self.sent.params

    async def receive(self, fields: dict[str, Any]) -> None:
        with parsing("receipt"):
            answer, state = (b64decode(fields.get(name, "")) for name in ("answer", "state"))
        await self._open(answer, state)

    async def receive_list(self, answer: bytes, state: bytes) -> None:
        """Verify the proofs that the transfers of a request share."""
        self._is_list = True
        await self._open(answer, state)
        if self.shown and not self._state:
            # Concurrent calls share the list, and must not each accept and log its signed answer.
            await self._find_answered([], 0, self.shown.checkpoint)

    async def _open(self, answer: bytes, state: bytes) -> None:
        with suppress(RetiredSignerError):  # The caller asks for what is missing.
            if answer:
                response = parse_response(answer)
                await self._states.view.accept(response.proof, self.sent, RECEIPT)
                self.shown = Included(response, View())
            if state:
                opened = await self._states.open(state, self.sent, RECEIPT)
                self._state = None if isinstance(opened, Declined) else StateBeforeWrites(opened)

    async def prove_before(
        self, keys: list[bytes], first: int, under: Checkpoint
    ) -> tuple[list[Record | None], Proven]:
        """Return the versions of keys before the entry first, which under covers."""
        if first == 0:  # The empty state needs no proof.
            return [None] * len(keys), STATE.to_proven(under, first)
        if self._state:  # No proof is stronger, so it serves whichever one was chosen.
            is_requested = self._is_list or self._state.sizes.start == first
            require(is_requested, "the proof is for another state than requested")
            if first in self._state.sizes:
                found = [self._state.find_before(key, first) for key in keys]
                return found, STATE.to_proven(under, first)
        elif answered := await self._find_answered(keys, first, under):
            return answered
        versions = await self._keys.prove_versions(keys, first - 1, LINEARIZABLE)
        weakest = max((version.proven for version in versions), key=lambda proven: proven.signed)
        proven = replace(weakest, checkpoint=under, as_of=first)
        return [version.record for version in versions], proven

    async def _find_answered(
        self, keys: list[bytes], first: int, under: Checkpoint
    ) -> tuple[list[Record | None], Proven] | None:
        """Like `prove_before`, but return None unless the attached signed answer suffices."""
        shown = self.shown
        # The question about a large write can be too long to keep. The client then asks in parts.
        if not shown or not 0 < len(shown.question) <= MAX_QUESTION_BYTES:
            return None
        choice = self._answer_choice or await self._choose_attached()
        if choice.proof != "answer":
            return None
        if not self._answer:
            question, befores = parse_write_question(shown.question)
            is_requested = self._is_list or set(befores) <= {first}
            require(is_requested, "the receipt answers another question")
            self._answer = SignedAnswer(shown, question, shown.question, befores)
        try:
            found = [self._answer.versions[key, first] for key in keys]
        except KeyError:
            return None
        if not self._answer_choice:
            with suppress(RetiredSignerError):
                if await self._answers.accept(choice, self._answer, LINEARIZABLE):
                    self._answer_choice = choice
        return (found, choice.to_proven(under, first)) if self._answer_choice else None

    async def _choose_attached(self) -> Choice:
        """Return the proof of the conditions that the receipt should have."""
        return await self._driver.choose_first("key", "seq", LINEARIZABLE)
