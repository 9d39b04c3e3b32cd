"""Requests proofs together with a write, and verifies those that its receipt has."""

from base64 import b64decode
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ._answers import Answers
from ._consistency import LINEARIZABLE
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
from ._proofs.stateproof import ShownState, View
from ._results import Checkpoint, Proven
from ._retired import RetiredSignerError
from ._selected import Newest
from ._state_prover import StateProver
from ._wire import Params, parsing


class Attached:
    """The proofs of one write. A server may omit any of them."""

    def __init__(
        self, driver: ProofDriver, states: StateProver, answers: Answers, keys: KeyProver
    ) -> None:
        self._driver = driver
        self._states = states
        self._answers = answers
        self._keys = keys
        self.sent = states.view.get()
        self.shown: Included | None = None
        self._state: ShownState | None = None

    async def request(self, ops: Sequence[Operation], prove: bool, least: str) -> Params:
        """Return the parameters of the write. `least` suffices to prove its entries."""
        mode = least if prove else "encrypted"
        if prove and any(op.kind == "add" or has_condition(op) for op in ops):
            choice = await self._choose_attached()
            mode = "signed" if choice.proof == "answer" else "state"
            self.sent = self._states.view.get()
        params: Params = {"prove": mode, "since": self.sent.size or None}
        return params | self.sent.params if mode == "state" else params

    async def receive(self, fields: dict[str, Any]) -> None:
        with parsing("receipt"):
            answer, state = (b64decode(fields.get(name, "")) for name in ("answer", "state"))
        with suppress(RetiredSignerError):  # The caller asks for what is missing.
            if answer:
                response = parse_response(answer)
                await self._states.view.accept(response.proof, self.sent, LINEARIZABLE)
                self.shown = Included(response, View())
            if state:
                opened = await self._states.open(state, self.sent, LINEARIZABLE)
                self._state = None if isinstance(opened, Declined) else opened

    async def prove_before(
        self, keys: list[bytes], first: int, under: Checkpoint
    ) -> tuple[list[Record | None], Proven]:
        """Return the versions of keys before the entry first, which under covers."""
        if first == 0:  # The empty state needs no proof.
            return [None] * len(keys), STATE.to_proven(under, first)
        if self._state:  # No proof is stronger, so it serves whichever one was chosen.
            require(self._state.size == first, "the proof is for another state than requested")
            return list(map(self._state.find_newest, keys)), STATE.to_proven(under, first)
        shown = self.shown
        # The question about a large write can be too long to keep. The client then asks in parts.
        if shown and 0 < len(shown.question) <= MAX_QUESTION_BYTES:
            choice = await self._choose_attached()
            if choice.proof == "answer":
                question = parse_write_question(shown.question, first)
                answer = SignedAnswer(shown, question, shown.question, first)
                is_whole = set(keys) <= answer.newest.keys()
                with suppress(RetiredSignerError):
                    if is_whole and await self._answers.accept(choice, answer, LINEARIZABLE):
                        return list(map(answer.find_newest, keys)), choice.to_proven(under, first)
        versions = await self._fetch_versions(keys, first - 1)
        weakest = max((version.proven for version in versions), key=lambda proven: proven.signed)
        proven = replace(weakest, checkpoint=under, as_of=first)
        return [version.record for version in versions], proven

    async def _choose_attached(self) -> Choice:
        """Return the proof of the conditions that the receipt should have."""
        return await self._driver.choose_first("key", "seq", LINEARIZABLE)

    async def _fetch_versions(self, keys: list[bytes], as_of: int) -> list[Newest]:
        """Prove the versions that the receipt has not proven."""

        async def attempt(choice: Choice) -> list[Newest] | Declined:
            if choice.proof == "segments":  # Such a proof has only one key.
                return [await self._keys.prove_version(key, as_of, LINEARIZABLE) for key in keys]
            found = await self._keys.attempt_keys(choice, keys, as_of, LINEARIZABLE)
            return found if isinstance(found, Declined) else found.versions

        return await self._driver.obtain("key", "seq", LINEARIZABLE, attempt)
