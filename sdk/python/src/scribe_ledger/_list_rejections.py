"""Proves the rejected adds of a list of writes against the balances at their places in it."""

from collections.abc import Sequence
from typing import NamedTuple

from ._add_checks import is_add_rejected
from ._consistency import Consistency
from ._errors import AddRejectedError, ServerError
from ._key_prover import KeyProver
from ._operations import Operation
from ._place_prover import Place, PlaceProver
from ._proofs.record import PUT, Record
from ._reads import Reads
from ._shared_read import SharedRead
from ._transport import Transport


class Rejection(NamedTuple):
    """The server's claim that the last of `ops`, which is an add, has failed."""

    error: ServerError
    ops: Sequence[Operation]
    size: int | None = None  # of the ledger at its place, or None for the current state

    @property
    def account(self) -> bytes:
        return self.ops[-1].key


class RejectionChecks:
    """`verdicts` reports whether the proven state explains each rejection."""

    def __init__(
        self, transport: Transport, places: PlaceProver, keys: KeyProver, reads: Reads
    ) -> None:
        self._places = places
        self._keys = keys
        self._reads = reads
        self.verdicts = SharedRead(transport, self._check)

    async def _check(self, rejections: list[Rejection], consistency: Consistency) -> list[bool]:
        places = [Place(r.size, r.account) for r in rejections if r.size is not None]
        earlier = await self._places.prove(places, consistency)
        current = await self._prove_current(rejections, consistency)
        verdicts = []
        for rejection in rejections:
            if rejection.size is None:
                state = current[rejection.account]
            else:
                state = earlier[Place(rejection.size, rejection.account)]
            verdicts.append(await self._is_justified(rejection, state))
        return verdicts

    async def _prove_current(
        self, rejections: list[Rejection], consistency: Consistency
    ) -> dict[bytes, Record | None]:
        keys = sorted({rejection.account for rejection in rejections if rejection.size is None})
        if not keys:
            return {}
        versions = await self._keys.prove_versions(keys, None, consistency)
        return {key: version.record for key, version in zip(keys, versions, strict=True)}

    async def _is_justified(self, rejection: Rejection, state: Record | None) -> bool:
        error, ops, _ = rejection
        error.seq = state.seq if state else None
        if isinstance(error, AddRejectedError):
            return await is_add_rejected(self._keys, self._reads, error, ops, state)
        is_live = state is not None and state.op == PUT
        return bool(ops[-1].if_exists) and not is_live
