"""Proves the versions that keys had at different places in the ledger, in few requests."""

from collections.abc import Iterable
from functools import partial
from typing import NamedTuple

from ._consistency import Consistency
from ._errors import require
from ._key_prover import MAX_KEYS, KeyProver, take_keys
from ._proof_choice import Choice
from ._proof_driver import Declined, ProofDriver
from ._proofs.answer import SignedAnswer
from ._proofs.binary import Question
from ._proofs.record import Record
from ._proofs.stateproof import StateBeforeWrites
from ._questions import Questions

_MAX_FOLLOWING = 2048  # entries that a state proof shows after its state


class Place(NamedTuple):
    """A key in the state of the ledger's first `size` entries."""

    size: int
    key: bytes


type Versions = dict[Place, Record | None]


class PlaceProver:
    """Safe for concurrent use."""

    def __init__(self, driver: ProofDriver, questions: Questions, keys: KeyProver) -> None:
        self._driver = driver
        self._questions = questions
        self._keys = keys

    async def prove(self, places: Iterable[Place], consistency: Consistency) -> Versions:
        """Return the newest version at each place. The pin must cover all places."""
        ordered = sorted(set(places))
        versions: Versions = {place: None for place in ordered if place.size == 0}
        while len(versions) < len(ordered):
            wanted = ordered[len(versions) : len(versions) + MAX_KEYS]
            count = len(take_keys([place.key for place in wanted]))
            attempt = partial(self._attempt, wanted[:count], consistency)
            found: Versions = await self._driver.obtain("key", "seq", consistency, attempt)
            versions |= found
        return versions

    async def choose(self, consistency: Consistency) -> Choice:
        """Return the proof that `prove` tries first. No fallback is weaker."""
        return await self._driver.choose_first("key", "seq", consistency)

    async def _attempt(
        self, places: list[Place], consistency: Consistency, choice: Choice
    ) -> Versions | Declined:
        """Prove the first of some ascending places, and as many of the next as one proof can."""
        first = places[0]
        if choice.proof == "segments":  # Such a proof has only one key.
            newest = await self._keys.prove_version(first.key, first.size - 1, consistency)
            return {first: newest.record}
        question = _build_question(places, choice)
        decided = await self._questions.decide(choice, question, consistency)
        if isinstance(decided, Declined):
            return decided
        require(decided.shown.size == question.size, "the proof covers too few entries")
        if isinstance(decided.results, SignedAnswer):
            return {place: decided.results.versions[place.key, place.size] for place in places}
        state = StateBeforeWrites(decided.results)
        last_size = min(state.sizes[-1], first.size + question.following)
        return {p: state.find_before(p.key, p.size) for p in places if p.size <= last_size}


def _build_question(places: list[Place], choice: Choice) -> Question:
    if choice.proof == "answer":
        sizes = [place.size for place in places]
        return Question(sizes[-1] - 1, [place.key for place in places], befores=sizes)
    size = places[0].size
    near = [place for place in places if place.size <= size + _MAX_FOLLOWING]
    keys = list(dict.fromkeys(place.key for place in near))
    return Question(size - 1, keys, following=near[-1].size - size)
