"""Fetches proofs from extracts, and applies the rules for a client.

They replace the proofs that show other keys, which an access key with prefixes may not fetch.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import Protocol, TypeVar

from ._access import AccessLimit
from ._encoding import KeyRange, to_micros
from ._errors import (
    ForbiddenError,
    ProofDeniedError,
    ServerError,
    StaleError,
    UnprovableError,
    require,
)
from ._own_writes import OwnWrites
from ._proofs.binary import Proof, Question, encode_view
from ._proofs.extract import PERIOD, VERSIONS, Extract, has_key
from ._proofs.extractproof import ExtractState
from ._proofs.record import Record
from ._proofs.stateproof import View
from ._records import is_recent
from ._results import Checkpoint
from ._state_prover import Build, HeldView, build_get, build_post
from ._transport import Transport
from ._trust import Trust, link_sizes
from ._wire import Params

# On an idle ledger, the second attempt appends the entry whose time the third one shows.
_ATTEMPTS = 3
_CHANGES = "/v1/proof/changes"


class _State(Protocol):
    @property
    def extract(self) -> Extract: ...
    @property
    def size(self) -> int: ...
    @property
    def checkpoint(self) -> Checkpoint: ...


S = TypeVar("S", bound=_State)


class NoExtractError(ProofDeniedError):
    """The server has declined a request for extracts. That alone never justifies a weaker proof."""


class ExtractProver:
    """Safe for concurrent use. Each request can raise NoExtractError."""

    def __init__(
        self,
        transport: Transport,
        trust: Trust,
        own: OwnWrites,
        limit: AccessLimit,
        max_age: float | None,
    ) -> None:
        self._transport, self._trust, self._own = transport, trust, own
        self._limit, self._max_age = limit, max_age
        self._view = HeldView()

    @property
    def floor(self) -> int:
        """The least size of a current state."""
        return max(self._trust.floor, self._own.size)

    async def prove_state(self, question: Question) -> ExtractState:
        async def fetch(at_least: int, is_retry: bool) -> ExtractState:
            asked = replace(question, whole_ledger=True) if is_retry else question
            build = build_post("/v1/proof/extract", asked, at_least)
            return await self.fetch(build, VERSIONS, self._view)

        try:
            state = await self.make_current(fetch, question.as_of)
        except NoExtractError as error:
            if isinstance(error.__cause__, ForbiddenError) and await self._is_outside(question):
                raise error.__cause__ from None
            raise
        for keys, _, _ in question.ranges:
            await self.check_scope(state.extract, keys)
        return state

    async def prove_changes(
        self, prefix: bytes, first: int, at_least: int
    ) -> tuple[list[Record], ExtractState]:
        """Return the visible versions in seq order. The state can end before at_least."""
        params: Params = {"prefix": prefix, "from": first, "at_least": at_least}
        state = await self.fetch(build_get(_CHANGES, params), VERSIONS)
        records = sorted(state.find_selected(), key=lambda record: record.seq)
        require(state.extract.first == first < state.size, "the proof has other changes")
        await self.check_scope(state.extract, KeyRange.of(prefix, b"", b""))
        self._trust.raise_floor(state.size)
        return records, state

    async def count_until(self, moment: datetime) -> int:
        """Return the number of entries written at or before a time."""
        end = to_micros(moment) + 1
        for _ in range(_ATTEMPTS):
            known = self._own.known_size
            x = (await self.fetch(build_get(_CHANGES, {"as_of_time": moment}), PERIOD)).extract
            is_bound = x.first == x.size and x.since <= end and (x.until >= end or x.size >= known)
            require(is_bound, "the proof does not show which entries precede the time")
            if x.until >= end or self._is_recent(x):
                return x.size
        raise _stale()

    async def make_current(self, fetch: Callable[[int, bool], Awaitable[S]], end: int | None) -> S:
        """Return a proof of the first end entries, or else of a current state.

        fetch receives the least size, and whether an earlier proof was too old.
        """
        for attempt in range(_ATTEMPTS):
            known = self._own.known_size
            at_least = min(end, known) if end else self.floor
            try:
                state = await fetch(at_least, attempt > 0)
            except ServerError as error:
                if error.code != "bad_request":
                    raise
                await self._own.fetch_current()  # raises if the ledger has lost known entries
                if self._own.known_size >= known:
                    raise
                continue  # A failover has voided the receipts.
            size, recorded = state.size, state.extract.size
            require(size >= at_least, "the proof covers too few entries")
            is_requested = size == min(recorded, end or recorded)
            require(is_requested, "the proof is for another state than requested")
            self._trust.raise_floor(size)
            is_overtaken = end and end <= state.checkpoint.size
            if size == end or (not is_overtaken and self._is_recent(state.extract)):
                return state
        raise _stale()

    async def check_scope(self, extract: Extract, keys: KeyRange) -> None:
        """Check that an extract covers all keys of a range that the access key can read."""
        is_covered = extract.covers(keys) or extract.covers(
            keys, await self._limit.prove_prefixes()
        )
        require(is_covered, "the extract covers only a part of the requested keys")

    async def fetch(self, build: Build, kind: int, held: HeldView | None = None) -> ExtractState:
        """Return a valid proof. The caller must check its scope, size and age."""
        era, pin = self._trust.era, self._trust.pin
        origin, pinned = (pin.origin, pin.size) if pin else ("", 0)
        view = held.get(era, origin) if held else View()
        try:
            response = await self._transport.send(build(encode_view(pinned, view.runs)))
        except ServerError as error:
            is_denied = error.status in (403, 404, 405) and error.code != "index_not_found"
            if is_denied or error.code == "proof_unavailable":
                raise NoExtractError(
                    f"the server provides no proof from extracts: {error}"
                ) from error
            raise
        proof = Proof(response.body)
        seen = proof.checkpoint
        await self._trust.accept(seen, link_sizes(pinned, seen, proof.consistency), is_floor=False)
        if view.entries and (self._trust.era, seen.origin) != (era, origin):
            return await self.fetch(build, kind)  # The proof may omit entries of an invalid view.
        state = ExtractState(proof, view, kind)
        if held:
            held.keep(state, era)
        self._limit.note_extracts()
        return state

    async def _is_outside(self, question: Question) -> bool:
        """Report whether a requested key is proven to be outside the access key's prefixes."""
        with suppress(ServerError, UnprovableError):
            for key in (*question.keys, *(key for key, _ in question.histories)):
                if not has_key(await self._limit.prove_prefixes(), key):
                    return True
        return False

    def _is_recent(self, extract: Extract) -> bool:
        return self._max_age is None or is_recent(extract.until, self._max_age)


def _stale() -> StaleError:
    return StaleError(
        "the server proves no state within max_age; check the clocks, or raise max_age"
    )
