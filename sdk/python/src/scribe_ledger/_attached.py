"""Requests proofs together with a write, and verifies those that its receipt has."""

from base64 import b64decode
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ._errors import require
from ._operations import Operation, has_condition
from ._proofs.answer import (
    MAX_QUESTION_BYTES,
    Included,
    SignedAnswer,
    parse_response,
    parse_write_question,
)
from ._proofs.record import Record
from ._proofs.stateproof import ShownState, View
from ._prover import Prover
from ._retired import RetiredSignerError
from ._wire import Params, parsing


class Attached:
    """The proofs of one write. A server may omit any of them."""

    def __init__(self, prover: Prover) -> None:
        self._prover, self.sent = prover, prover.states.view.get()
        self.shown: Included | None = None
        self._state: ShownState | None = None

    async def request(self, ops: Sequence[Operation], prove: bool, least: str) -> Params:
        """Return the parameters of the write. `least` suffices to prove its entries."""
        mode = least if prove else "encrypted"
        if prove and any(op.kind == "add" or has_condition(op) for op in ops):
            mode = "signed" if await self._prover.answers.are_used() else "state"
            self.sent = self._prover.states.view.get()
        params: Params = {"prove": mode, "since": self.sent.size or None}
        return params | self.sent.params if mode == "state" else params

    async def receive(self, fields: dict[str, Any]) -> None:
        with parsing("receipt"):
            answer, state = (b64decode(fields.get(name, "")) for name in ("answer", "state"))
        with suppress(RetiredSignerError):  # The caller asks for what is missing.
            if answer:
                response = parse_response(answer)
                await self._prover.states.view.accept(response.proof, self.sent)
                self.shown = Included(response, View())
            if state:
                self._state = await self._prover.states.open(state, self.sent)

    async def prove_before(self, keys: list[bytes], first: int) -> tuple[list[Record | None], bool]:
        """Return the versions of keys before an entry, and whether they rest on a signature."""
        prover, shown = self._prover, self.shown
        if first == 0:
            return [None] * len(keys), False
        if self._state:
            require(self._state.size == first, "the proof is for another state than requested")
            return list(map(self._state.find_newest, keys)), False
        # The question about a large write can be too long to keep. The client then asks in parts.
        is_signed = shown and 0 < len(shown.question) <= MAX_QUESTION_BYTES
        if shown and is_signed and await prover.answers.are_used():
            question = parse_write_question(shown.question, first)
            answer = SignedAnswer(shown, question, shown.question, first)
            is_whole = set(keys) <= answer.newest.keys()
            with suppress(RetiredSignerError):
                if is_whole and await prover.answers.accept(answer):
                    return list(map(answer.find_newest, keys)), True
        found = await prover.prove_keys(keys, first - 1)
        versions = found[0] if found else [await prover.prove_version(k, first - 1) for k in keys]
        return [v.record for v in versions], any(v.proven.signed for v in versions)
