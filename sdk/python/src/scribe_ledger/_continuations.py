"""Keeps a list that continues an earlier call to the state and the history of that call.

Within one call, the pin does so: the first proof moves it past the list's state, and every later
proof must cover it. A call that continues another one may have no such pin. A proxy could then
answer it with proofs that were true of an older state, or hide that a restore has lost the list's
history. See rule 7 and "Anchors" in docs/reference/format/cursor.md.
"""

from ._consistency import LINEARIZABLE, Consistency
from ._cursor import Continuation, current_trail
from ._encoding import AsOf, seq_after, size_at
from ._errors import InconclusiveError, RollbackError, server_error
from ._proof_fetcher import ProofFetcher
from ._proofs.anchor import check_leaf, split_next_to
from ._proofs.origin import is_successor
from ._proofs.record import format_position
from ._results import Checkpoint
from ._trust import Trust
from ._wire import Params


class Continuations:
    """Safe for concurrent use."""

    def __init__(self, fetcher: ProofFetcher, trust: Trust) -> None:
        self._fetcher = fetcher
        self._trust = trust

    async def admit_part(self, size: int | None, as_of: AsOf, consistency: Consistency) -> None:
        """Check a proven part of the current list against the cursor that it continues, if any.

        The part covers the first `size` entries, and was requested as of `as_of`. It must pass
        before the caller sees a result, a coverage, an absence or the end of the list.
        """
        continued = current_trail().continued
        if not continued:
            return
        wanted = min(continued.size, size_at(as_of) or continued.size)
        if (size or 0) < wanted:
            # This is no violation, because the server may lag, and anyone can forge a cursor.
            raise InconclusiveError(
                f"the cursor continues a list of {wanted} entries, but the server has proven only "
                f"{size}; repeat the call once the server has caught up"
            )
        await self.prove_anchor(continued, consistency)

    async def prove_anchor(self, continued: Continuation, consistency: Consistency) -> None:
        """Prove that the pinned history has the anchor. The list's checkpoint must be accepted.

        That takes a request only in a ledger that was restored or has failed over, because any
        other has had only one history.
        """
        pin, size = self._trust.pin, seq_after(continued.anchor)
        assert pin
        if size == 0 or continued.origin == pin.origin or not is_successor(pin.origin):
            return
        if pin.size < size:
            pin = await self._trust.fetch_current(consistency)
        if pin.size < size and consistency.is_stale:
            # An anchor can follow its list's state, and a stale read makes the node sign nothing.
            pin = await self._trust.fetch_current(LINEARIZABLE)
        if pin.size < size:
            raise RollbackError(
                f"the list continues after entry {size - 1}, but the server has only {pin.size} "
                "entries; retry once it has caught up, or use another node"
            )
        leaf = await self._prove_leaf(size - 1, pin, consistency)
        if format_position(size - 1, leaf) != continued.anchor:
            message = (
                "409 history_changed: the position belongs to another history of the ledger: "
                f"entry {size - 1} is now a different entry"
            )
            raise server_error(message, 409, "history_changed")
        continued.origin = pin.origin

    async def _prove_leaf(self, seq: int, under: Checkpoint, consistency: Consistency) -> bytes:
        """Every access key may request a consistency proof, whichever entry it reveals."""
        if under.size == 1:
            return under.root
        params: Params = {"from": split_next_to(seq, under.size), "to": under.size}
        body = await self._fetcher.fetch("/v1/proof/consistency", consistency, params=params)
        return check_leaf(body, seq, under)
