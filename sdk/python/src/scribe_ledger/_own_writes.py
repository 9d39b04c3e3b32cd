"""What a verifying client knows about the ledger from its own receipts.

Most receipts have no proof, so this knowledge only ever makes the client reject more responses.
"""

from collections.abc import Sequence
from typing import NamedTuple

from ._consistency import LINEARIZABLE, Consistency
from ._errors import RollbackError, require
from ._fork import STATE_LOCK
from ._recent import Recent
from ._results import Checkpoint
from ._trust import Trust


class Pending(NamedTuple):
    """What the client knew before it first sent a write."""

    idempotency_key: str
    known_size: int
    # The caller chose the idempotency key, so the receipt may be that of an earlier request.
    may_repeat: bool
    era: int = 0  # of the pin, in which known_size holds


class OwnWrites:
    """Safe for concurrent use."""

    def __init__(self, trust: Trust) -> None:
        self._trust = trust
        # The receipts are from a ledger with one of these origins.
        self.origins = {key.verifier.origin for key in trust.keys.current}
        self._pinned_origin: str | None = None
        self._reset()

    def _reset(self) -> None:
        self._size = 0
        self.micros: int | None = None  # the latest time in a receipt
        self._principal: bytes | None = None
        self._owners: Recent[int, str] = Recent()  # the idempotency key of each receipt
        self._seqs: Recent[bytes, int] = Recent()
        self._unsettled: Recent[str, Pending] = Recent()

    @property
    def size(self) -> int:
        """The number of entries that exist according to the receipts."""
        with STATE_LOCK:
            self._forget_former_ledger()
            return self._size

    @property
    def known_size(self) -> int:
        """The number of entries that exist according to the pin and the receipts."""
        with STATE_LOCK:
            self._forget_former_ledger()
            return max(self._size, self._trust.size)

    async def fetch_current(self, consistency: Consistency) -> Checkpoint:
        """Return a checkpoint of all committed entries, including the client's own writes."""
        known = self.known_size
        pin = await self._trust.fetch_current(consistency)
        if pin.size < known and consistency.is_stale:
            pin = await self._trust.fetch_current(LINEARIZABLE)
        if pin.size < (known := min(known, self.known_size)):  # A failover voids receipts.
            raise lost_receipt(known)
        return pin

    def note_time(self, micros: int) -> None:
        with STATE_LOCK:
            self.micros = max(micros, self.micros or micros)

    def last_seq_of(self, key: bytes) -> int | None:
        with STATE_LOCK:
            self._forget_former_ledger()
            return self._seqs.get(key)

    def begin(self, idempotency_key: str, *, may_repeat: bool) -> Pending:
        era, known_size = self._trust.era, self.known_size
        with STATE_LOCK:
            return self._unsettled.get(idempotency_key) or Pending(
                idempotency_key, known_size, may_repeat, era
            )

    def size_before(self, write: Pending) -> int:
        """Return how many entries precede a write. An accepted loss voids that knowledge."""
        return write.known_size if write.era == self._trust.era else 0

    def keep_unsettled(self, write: Pending) -> None:
        """Hold a retry of a write with an unknown outcome to the same standard as the write."""
        with STATE_LOCK:
            self._unsettled.set(write.idempotency_key, write)

    def has_receipt(self, seq: int) -> bool:
        with STATE_LOCK:
            self._forget_former_ledger()
            return self._owners.get(seq) is not None

    def check_new(self, write: Pending, seq: int) -> bool:
        """Check that entry seq can be the result of a write. Report whether it was known before."""
        with STATE_LOCK:
            self._forget_former_ledger()
            owner = self._owners.get(seq)
        is_known = seq < self.size_before(write)
        require(owner in (None, write.idempotency_key), "the receipt is that of another write")
        require(not is_known or write.may_repeat or owner, "the receipt names an earlier entry")
        return is_known

    def record(self, write: Pending, keys: Sequence[bytes], first: int) -> None:
        with STATE_LOCK:
            self._forget_former_ledger()
            self._size = max(self._size, first + len(keys))
            self._owners.set(first, write.idempotency_key)
            for seq, key in enumerate(keys, first):
                if seq >= (self._seqs.get(key) or 0):
                    self._seqs.set(key, seq)

    def record_if_newest(
        self, idempotency_keys: list[str], keys: list[bytes], seqs: list[int], known_size: int
    ) -> bool:
        """Record many receipts if they ascend and follow all others, which makes each one new."""
        with STATE_LOCK:
            self._forget_former_ledger()
            if seqs[0] < max(known_size, self._size) or seqs != sorted(set(seqs)):
                return False
            self._size = seqs[-1] + 1
            self._owners.update(zip(seqs, idempotency_keys, strict=True))
            self._seqs.update(zip(keys, seqs, strict=True))
            return True

    def check_principal(self, name: bytes, *, is_proven: bool) -> None:
        """Check that a receipt names the client's principal, once a proof has shown that."""
        require(self._principal in (None, name), "the entry was written by another principal")
        if is_proven:
            self._principal = name

    def _forget_former_ledger(self) -> None:
        """A failover or a restore changes the origin, and may reassign seqs."""
        if (pin := self._trust.pin) and pin.origin != self._pinned_origin:
            if pin.origin not in self.origins:
                self._reset()
            self.origins, self._pinned_origin = {pin.origin}, pin.origin


def lost_receipt(size: int) -> RollbackError:
    return RollbackError(f"the ledger lacks entry {size - 1}, for which this client has a receipt")
