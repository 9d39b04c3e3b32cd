"""Fetches state proofs, and keeps the client's view.

An archive or a lagging node may have no state proof. It then declines, and `choose_proof` selects
another proof. An invalid proof is an error, with no fallback.
"""

from base64 import urlsafe_b64encode
from collections.abc import Callable
from typing import NamedTuple

from ._consistency import Consistency
from ._errors import ProofDeniedError, ServerError, UnprovableError, lacks_route
from ._fork import STATE_LOCK
from ._proof_driver import Declined
from ._proof_fetcher import MAX_PROOF_BYTES, ProofFetcher
from ._proofs.binary import MEDIA_TYPE, Proof, Question, encode
from ._proofs.stateproof import ShownEntries, ShownState, View
from ._retired import repeat_if_retired
from ._trust import Trust
from ._trust_trees import link_sizes
from ._wire import Params, Request, build_target

_DECLINED = 400, 404, 409, 413  # The segment proofs give the result, or a better reason.


class Held(NamedTuple):
    """A view with the history in which it is valid, and the size of its newest checkpoint."""

    view: View
    era: int
    origin: str
    size: int

    @property
    def encoded(self) -> bytes:
        return encode(self.size) + self.view.runs

    @property
    def params(self) -> Params:
        return {"view": urlsafe_b64encode(self.encoded).rstrip(b"=")}


class HeldView:
    """The client's view. Safe for concurrent use."""

    def __init__(self, trust: Trust) -> None:
        self._trust = trust
        self._held = Held(View(), 0, "", 0)

    def get(self) -> Held:
        """Return the view and the pin to name in a request."""
        held, era, pin = self._held, self._trust.era, self._trust.pin
        origin, size = (pin.origin, pin.size) if pin else ("", 0)
        is_valid = (held.era, held.origin) == (era, origin)
        return Held(held.view if is_valid else View(), era, origin, size)

    async def accept(self, proof: Proof, sent: Held, consistency: Consistency) -> bool:
        """Accept a proof's checkpoint. Report whether the view of its request is still valid."""
        seen = proof.checkpoint
        paths = link_sizes(sent.size, seen, proof.consistency)
        self._trust.share_hashes(proof, consistency)
        await self._trust.accept(seen, consistency, paths)
        return not sent.view.entries or (self._trust.era, seen.origin) == (sent.era, sent.origin)

    def keep(self, shown: ShownEntries, sent: Held) -> None:
        """Replace the view, unless a concurrent call has left a newer one."""
        new = Held(shown.view, sent.era, shown.checkpoint.origin, shown.checkpoint.size)
        with STATE_LOCK:
            old = self._held
            is_newer = new.origin != old.origin or new.size >= old.size
            if new.view is not sent.view and (new.era, is_newer) > (old.era, False):
                self._held = new


class StateProver:
    """Safe for concurrent use."""

    def __init__(self, fetcher: ProofFetcher, trust: Trust) -> None:
        self._fetcher = fetcher
        self.view = HeldView(trust)

    async def fetch(
        self, question: Question, at_least: int, consistency: Consistency
    ) -> ShownState | Declined:
        def build(held: Held) -> Request:
            headers, body = {"Content-Type": MEDIA_TYPE}, question.encode(at_least, held.encoded)
            target = build_target("/v1/proof/state", b"", {"following": question.following or None})
            return Request("POST", target, headers, body, MAX_PROOF_BYTES)

        return await self._exchange(build, consistency)

    async def fetch_query(
        self, path: str, params: Params, limit: int, consistency: Consistency
    ) -> ShownState | Declined:
        def build(held: Held) -> Request:
            return Request("GET", build_target(path, b"", params | held.params), limit=limit)

        return await self._exchange(build, consistency)

    async def open(
        self, body: bytes, sent: Held, consistency: Consistency
    ) -> ShownState | Declined:
        """Verify a response, unless it may omit entries of a view that has become invalid."""
        proof = Proof(body)
        if not await self.view.accept(proof, sent, consistency):
            return Declined(UnprovableError("the pin was replaced during the read; repeat it"))
        state = ShownState(proof, sent.view)
        self.view.keep(state, sent)
        return state

    @repeat_if_retired
    async def _exchange(
        self, build: Callable[[Held], Request], consistency: Consistency
    ) -> ShownState | Declined:
        sent = self.view.get()
        try:
            response = await self._fetcher.send(build(sent), consistency)
        except ProofDeniedError as error:  # The access key may turn out to have prefixes.
            return Declined(error)
        except ServerError as error:
            if error.status in _DECLINED and error.code != "index_not_found":
                return Declined(error)
            raise
        if response.headers.get("Content-Type", "").startswith("application/json"):
            raise lacks_route()
        return await self.open(response.body, sent, consistency)
