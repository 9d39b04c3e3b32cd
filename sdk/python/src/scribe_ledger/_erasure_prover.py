"""Proves how far subjects are erased, with one request for all subjects of a page."""

import json
import time
from collections.abc import Iterable, Sequence
from itertools import batched
from typing import NamedTuple

from ._consistency import Consistency
from ._errors import ServerError, UnavailableError, require
from ._proofs.document import parse_document
from ._proofs.envelope import SubjectClaim
from ._proofs.expiry import is_expiry
from ._proofs.record import Record
from ._recent import Recent
from ._results import Checkpoint
from ._transport import Transport
from ._trust import Trust
from ._wire import Request
lazy from ._proofs.erasure import Status, take_statuses

_SUBJECTS_PER_REQUEST = 1000
_REMEMBERED_SUBJECTS = 16_384
_MAX_RESPONSE_BYTES = 8 << 20
_NO_ROUTE_SECONDS = 60  # how long a server that blocks the route is not asked again


class _Known(NamedTuple):
    erased_through: int = 0
    seq: int = -1  # of the newest proven status
    size: int = 0  # of the checkpoint for which the server was last asked


class ErasureProver:
    """Safe for concurrent use. Nothing shows that a subject without a proof is not erased."""

    def __init__(self, transport: Transport, trust: Trust | None) -> None:
        self._transport = transport
        self._trust = trust
        # By origin and subject, because a failover may lose an erasure.
        self._known: Recent[tuple[str, str], _Known] = Recent(_REMEMBERED_SUBJECTS)
        self._lacks_route_until = 0.0

    def recall(self, subject_id: str) -> int:
        """Return the last generation of a subject that is proven to be erased, or 0."""
        erased_through, _ = self.recall_with_seq(subject_id)
        return erased_through

    def recall_with_seq(self, subject_id: str) -> tuple[int, int]:
        """Like `recall`, but also return the seq of the status that proves it, or -1."""
        pin = self._pin
        known = self._get(pin, subject_id) if pin else _Known()
        return known.erased_through, known.seq

    def remember(
        self, under: Checkpoint, subject_id: str, erased_through: int = 0, seq: int = -1
    ) -> None:
        """Keep a status that is proven under an accepted checkpoint, or that there was none."""
        known = self._get(under, subject_id)
        newest = max((erased_through, seq), (known.erased_through, known.seq))
        self._known.set((under.origin, subject_id), _Known(*newest, under.size))

    async def find_erased(
        self, records: Iterable[Record], consistency: Consistency
    ) -> dict[int, SubjectClaim]:
        """Return the claims of the proven records whose values are provably erased, by seq."""
        return await self.ask_erased(records, consistency) or {}

    async def ask_erased(
        self, records: Iterable[Record], consistency: Consistency
    ) -> dict[int, SubjectClaim] | None:
        """Like `find_erased`, but return None if the server declines.

        A status from before the pin is fetched again, because an erasure may have followed an
        expiry.
        """
        pin = self._pin
        envelopes = {record.seq: envelope for record in records if (envelope := record.envelope)}
        if not pin or not envelopes:
            return {}
        outdated = self._select_outdated(pin, (e.subject_id for e in envelopes.values()))
        for subject_ids in batched(outdated, _SUBJECTS_PER_REQUEST, strict=False):
            if not await self._update(pin, subject_ids, consistency):
                return None
        claims = {}
        for seq, envelope in envelopes.items():
            erased_through = self._get(pin, envelope.subject_id).erased_through
            if envelope.generation <= erased_through:
                claims[seq] = SubjectClaim(erased=True, expired=is_expiry(erased_through))
        return claims

    async def refresh(
        self, subject_id: str, upcoming: Iterable[str], consistency: Consistency
    ) -> None:
        """Ask for a subject's status as of the pin, and with it for those that are needed next."""
        pin = self._pin
        if not pin or self._lacks_route() or not self._select_outdated(pin, [subject_id]):
            return
        outdated = self._select_outdated(pin, [subject_id, *upcoming])
        await self._update(pin, outdated[:_SUBJECTS_PER_REQUEST], consistency)

    @property
    def _pin(self) -> Checkpoint | None:
        return self._trust.pin if self._trust else None

    def _lacks_route(self) -> bool:
        return time.monotonic() < self._lacks_route_until

    def _get(self, pin: Checkpoint, subject_id: str) -> _Known:
        return self._known.get((pin.origin, subject_id)) or _Known()

    def _select_outdated(self, pin: Checkpoint, subject_ids: Iterable[str]) -> list[str]:
        return [id_ for id_ in dict.fromkeys(subject_ids) if self._get(pin, id_).size < pin.size]

    async def _update(
        self, pin: Checkpoint, subject_ids: Sequence[str], consistency: Consistency
    ) -> bool:
        """Remember the statuses of some subjects, and report whether the server has sent them."""
        if self._lacks_route():
            return False
        try:
            statuses = await self._fetch(pin, subject_ids, consistency)
        except ServerError as error:
            if error.status in (403, 404, 405):  # from a proxy or a gateway
                self._lacks_route_until = time.monotonic() + _NO_ROUTE_SECONDS
            return False
        except UnavailableError:
            # The values may be readable. If they are not, the request for a receipt fails too.
            return False
        proven = {status.subject_id: (status.erased_through, status.seq) for status in statuses}
        require(proven.keys() <= set(subject_ids), "the status is that of another subject")
        for subject_id in subject_ids:
            self.remember(pin, subject_id, *proven.get(subject_id, ()))
        return True

    async def _fetch(
        self, pin: Checkpoint, subject_ids: Sequence[str], consistency: Consistency
    ) -> list[Status]:
        headers = {"Content-Type": "application/json"}
        body = json.dumps({"subject_ids": subject_ids, "size": pin.size}).encode()
        request = Request(
            "POST", "/v1/proof/erasure", headers, body, _MAX_RESPONSE_BYTES, retries_stores=False
        )
        response = await self._transport.send(request, consistency)
        return take_statuses(parse_document(response.body), pin)
