"""Fetches state proofs, and keeps the client's view.

Where there is no state proof, a read uses the JSON proofs, which prove the same in more requests.
After a 403, it tries extracts first. An invalid proof is an error, with no fallback.
"""

import threading
import time
from base64 import urlsafe_b64encode
from collections.abc import Callable
from typing import NamedTuple

from ._errors import ServerError
from ._proofs.binary import MEDIA_TYPE, Proof, Question, encode_view
from ._proofs.record import Record
from ._proofs.stateproof import ShownState, View
from ._results import Checkpoint
from ._transport import Transport
from ._trust import MAX_PROOF_BYTES, REQUIRE_SIGNATURE, Trust, link_sizes
from ._wire import Params, Request, build_target

Build = Callable[[bytes], Request]  # returns the request for an encoded view

_PAUSE = 60  # seconds without requests, after a node had no state proofs for this client
_DECLINED_REQUEST = 400, 409, 413  # The JSON routes give the result, or a better reason.
_DECLINED_CLIENT = 403, 404, 405


class _Held(NamedTuple):
    """A view with the history in which it is valid, and the size of its newest checkpoint."""

    view: View
    era: int
    origin: str
    size: int


class HeldView:
    """The client's view. Safe for concurrent use."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._held = _Held(View(), 0, "", 0)

    def get(self, era: int, origin: str) -> View:
        held = self._held
        return held.view if (held.era, held.origin) == (era, origin) else View()

    def keep(self, state: ShownState, era: int) -> None:
        """Replace the view, unless a concurrent call has left a newer one."""
        new = _Held(state.view, era, state.checkpoint.origin, state.checkpoint.size)
        with self._lock:
            old = self._held
            is_newer = new.origin != old.origin or new.size >= old.size
            if new.era > old.era or (new.era == old.era and is_newer):
                self._held = new


class StateProver:
    """Safe for concurrent use. A result of None means that the caller must use other proofs."""

    def __init__(self, transport: Transport, trust: Trust) -> None:
        self._transport, self._trust = transport, trust
        self._view = HeldView()
        self._paused_until = 0.0
        self.is_denied = False  # The last response was a 403, so the client needs extracts.

    async def fetch(self, question: Question, at_least: int) -> ShownState | None:
        return await self._exchange(build_post("/v1/proof/state", question, at_least))

    async def fetch_query(self, path: str, params: Params, limit: int) -> ShownState | None:
        return await self._exchange(build_get(path, params, limit))

    def find_records(self, under: Checkpoint, first: int, end: int) -> list[Record] | None:
        """Return the records from first to end, if the view has all of them."""
        return self._view.get(self._trust.era, under.origin).find_records(first, end)

    async def _exchange(self, build: Build) -> ShownState | None:
        if time.monotonic() < self._paused_until:
            return None
        era, pin = self._trust.era, self._trust.pin
        origin, pinned = (pin.origin, pin.size) if pin else ("", 0)
        view = self._view.get(era, origin)
        if (body := await self._send(build(encode_view(pinned, view.runs)))) is None:
            return None
        proof = Proof(body)
        seen = proof.checkpoint
        await self._trust.accept(seen, link_sizes(pinned, seen, proof.consistency))
        if view.entries and (self._trust.era, seen.origin) != (era, origin):
            return None  # The proof may omit entries of a view that has become invalid.
        state = ShownState(proof, view)
        if state.view is not view:
            self._view.keep(state, era)
        return state

    async def _send(self, request: Request) -> bytes | None:
        try:
            response = await self._transport.send(request)
        except ServerError as error:
            if error.status in _DECLINED_REQUEST:
                return None
            if error.status not in _DECLINED_CLIENT or error.code == "index_not_found":
                raise
            self.is_denied = error.status == 403
        else:
            self.is_denied = False
            # An older node ignores the view of an index query, and responds in JSON.
            if response.headers.get("Content-Type") == MEDIA_TYPE:
                return response.body
        self._paused_until = time.monotonic() + _PAUSE
        return None


def build_post(path: str, question: Question, at_least: int) -> Build:
    def build(view: bytes) -> Request:
        headers = REQUIRE_SIGNATURE | {"Content-Type": MEDIA_TYPE}
        return Request("POST", path, headers, question.encode(at_least, view), MAX_PROOF_BYTES)

    return build


def build_get(path: str, params: Params, limit: int = MAX_PROOF_BYTES) -> Build:
    def build(view: bytes) -> Request:
        target = build_target(path, b"", params | {"view": urlsafe_b64encode(view).rstrip(b"=")})
        return Request("GET", target, dict(REQUIRE_SIGNATURE), limit=limit)

    return build
