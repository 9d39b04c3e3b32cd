"""The pin: the newest checkpoint that the client has accepted. `_trust_rules.py` has the rules."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from ._consistency import LINEARIZABLE, Consistency
from ._errors import (
    InconclusiveError,
    LostTailError,
    ScribeError,
    ServerError,
    UnprovableError,
    is_distrust,
    require,
)
from ._fork import STATE_LOCK, SlowLock
from ._given_keys import GivenKeys
from ._log import deferring_warnings, warn
from ._proof_fetcher import ProofFetcher
from ._proofs.binary import Proof
from ._proofs.keys import Keys
from ._proofs.note import parse_checkpoint
from ._proofs.origin import descends, leads
from ._proofs.policy import Policy
from ._results import Checkpoint
from ._retired import RetiredSignerError, repeat_if_retired
from ._transport import Transport, backoff
from ._trust_keys import TrustedKeys
from ._trust_rules import Lineage, covers, is_newer, is_put_back, judge_stored_pin
from ._trust_trees import Paths, check_across_origins, check_same_tree
lazy from ._proofs.state import State
lazy from ._shared_hashes import SharedHashes
lazy from ._statefile import StateFile

_MAX_PREFIXES = 64
_CHECKPOINT_ATTEMPTS = 5
# A ledger contacts its witnesses once a second, and by default waits 5 s for them.
_COSIGN_POLLS, _COSIGN_INTERVAL = 40, 0.25
_MAX_LOST_PINS = 3  # The client and its state file can each have one.


class Trust:
    """Safe for concurrent use. "The lock" is STATE_LOCK, which is never held during I/O."""

    def __init__(
        self,
        transport: Transport,
        fetcher: ProofFetcher,
        given: GivenKeys | None,
        file: StateFile | None,
        policy: Policy | None,
    ) -> None:
        self._transport = transport
        self._fetcher = fetcher
        self._io = transport.io
        self._given = given
        self._file = file
        self._policy = policy
        self._witnessed: Checkpoint | None = None  # meets the policy, and is a prefix of the pin
        self._saved = file.load() if file else None  # always covered by the keys and the pin
        self.pin = self._saved.pin if self._saved else None
        stored = self._saved.keys if self._saved else Keys()
        verifiers = given.verifiers if given else []
        self._trusted = TrustedKeys(
            fetcher, verifiers, stored, lambda: self.pin, transport.forget_generations
        )
        self._accepted = self._saved.accepted if self._saved else frozenset()  # see State
        self._reread_lock = SlowLock()  # acquired before the other lock
        self._rereads = 0  # how many have begun
        self._prefixes: set[Checkpoint] = set()  # known to be consistent with the pin
        self._era = 0
        self._hashes: SharedHashes | None = None  # set once another process has changed the file
        if not self.keys.current:
            raise ValueError("state_file has no keys yet; pass verify= too")

    @property
    def keys(self) -> Keys:
        return self._trusted.keys

    @property
    def size(self) -> int:
        return pin.size if (pin := self.pin) else 0

    @property
    def era(self) -> int:
        """Changes whenever the pin is replaced without a proof of consistency."""
        with STATE_LOCK:
            return self._era

    async def accept(
        self, seen: Checkpoint, consistency: Consistency, paths: Paths | None = None
    ) -> Checkpoint:
        """Accept a checkpoint, and return the new pin.

        A trusted key must have signed it, the policy's witnesses must have cosigned it or a later
        one, and it must be consistent with the pin and with the state file.

        After an untrusted checkpoint, each endpoint must pass `check_endpoint` before it gets a
        proven write.
        """
        endpoint = self._transport.last_responder
        try:
            return await self._run_rereading(
                partial(self._verify_and_pin, seen, consistency, paths)
            )
        except ScribeError as error:
            if not is_distrust(error):
                raise
            self._transport.suspect_endpoints()
            pin = self.pin
            may_be_successor = not pin or descends(pin.origin, seen.origin)
            if not may_be_successor and not isinstance(error, LostTailError):
                # The member may be a stale one. A new cluster is where a loss must be accepted.
                self._transport.leave(endpoint)
            raise

    def share_hashes(self, proof: Proof, consistency: Consistency) -> None:
        """Offer the hashes of a proof to the other processes that use the state file, if any."""
        # Reads of an idle ledger must not write to the disk.
        is_idle_read = proof.checkpoint == self.pin and not consistency.is_receipt
        if self._hashes and not is_idle_read:
            self._hashes.publish(proof)

    async def check_endpoint(self, endpoint: int) -> None:
        """Check that one endpoint's published checkpoint is of the trusted ledger and history.

        That needs no signer and no witness, and the checkpoint may be old.
        """
        there = Consistency(endpoint=endpoint)
        seen = await self._fetcher.fetch_checkpoint(there, current=False)
        # With this error, the checkpoint is proven to be a prefix of a trusted one.
        with suppress(RetiredSignerError):
            await self._run_rereading(partial(self._verify_published, seen, there))

    async def _verify_published(self, seen: Checkpoint, there: Consistency) -> None:
        if not self._policy:
            await self._verify_and_pin(seen, there, None)
            return

        # The checkpoint may lack cosignatures, so it must not become the pin.
        await self._trusted.check_checkpoint(seen, there)
        pin = self.pin
        if pin and pin.origin == seen.origin:
            await check_same_tree(self._fetcher, pin, seen, there)
        elif pin:
            await self._check_across_origins(pin, seen, there)

    async def _run_rereading[T](self, verify: Callable[[], Awaitable[T]]) -> T:
        """Give a rejected checkpoint a second chance if the operator has changed the files."""
        before = self.keys.given, self.era
        try:
            return await verify()
        except ScribeError:
            self.reread()
            if (self.keys.given, self.era) == before:
                raise
        return await verify()

    async def _verify_and_pin(
        self, seen: Checkpoint, consistency: Consistency, paths: Paths | None
    ) -> Checkpoint:
        while True:
            era = self.era
            keys = await self._trusted.check_checkpoint(seen, consistency)
            await self._await_witnesses(seen, consistency)
            pin = await self._advance(seen, consistency, paths)
            await self._check_stored_pin(consistency)
            await self._save(consistency)
            # The pin may now be from the state file.
            await self._await_witnesses(self.pin or pin, consistency)
            # Otherwise the signer may have been retired, or the origin abandoned.
            if (self.keys, self.era) == (keys, era):
                return pin

    def reread(self) -> None:
        """Take over a replaced key file and an accepted loss. Unusable files change nothing."""
        begun = self._rereads
        with deferring_warnings(), self._reread_lock.current:
            if self._rereads != begun:
                return  # Another thread has read the files while this one waited.
            self._rereads += 1
            if self._given:
                verifiers = self._given.reread()
                with STATE_LOCK:
                    self._trusted.replace_given(verifiers)
            with suppress(ScribeError):
                if self._file and (found := self._file.load()):
                    self._merge_offline(found)

    @repeat_if_retired
    async def fetch_current(self, consistency: Consistency, at_least: int = 0) -> Checkpoint:
        """Accept a checkpoint of all committed entries, and return the pin."""
        for attempt in range(_CHECKPOINT_ATTEMPTS):
            if attempt:  # An archive may lag by a second.
                await self._io.sleep(backoff(attempt))
            # A node whose own state did not suffice must ask the leader.
            wanted = LINEARIZABLE if attempt else consistency
            try:
                seen = await self._fetcher.fetch_checkpoint(wanted, current=True)
            except ServerError as error:
                if error.code == "no_route":  # A new ledger has not signed anything yet.
                    continue
                raise
            pin = await self.accept(seen, consistency)
            if pin.size >= at_least:
                return pin
        raise UnprovableError(f"the server has no signed checkpoint of at least {at_least} entries")

    async def check_note(self, note: Checkpoint, consistency: Consistency) -> None:
        """Check that a trusted key has signed another note about an accepted checkpoint."""
        await self._trusted.check_note(note, consistency)

    def is_trusted(self, note: Checkpoint) -> bool:
        """Report whether a key that is already trusted has signed a note."""
        return self._trusted.is_trusted(note)

    async def check_signed_prefix(
        self, prefix: Checkpoint, under: Checkpoint, consistency: Consistency
    ) -> None:
        """Check that a trusted key has signed a note about a prefix of an accepted checkpoint."""
        is_within = prefix.origin == under.origin and prefix.size <= under.size
        require(is_within, "the signed time is not within the checkpoint")
        await self.check_note(prefix, consistency)
        await check_same_tree(self._fetcher, under, prefix, consistency)

    async def accept_loss(self) -> range:
        """Replace a pin whose entries were lost, and return their seqs.

        Only a loss that `accept` has just established counts, so a fork remains an error.
        """
        lost = range(0)
        for _ in range(_MAX_LOST_PINS):
            try:
                pin = await self.fetch_current(LINEARIZABLE)
                break
            except LostTailError as error:
                lost = max(lost, error.seqs, key=len)
                await self._replace_pin(
                    parse_checkpoint(error.pinned), parse_checkpoint(error.seen)
                )
        else:
            pin = await self.fetch_current(LINEARIZABLE)
        if self._file:
            # Even if this pin has lost nothing, that of a client that shares the file may have.
            await self._trusted.follow_changes(LINEARIZABLE)  # They carry the record.
            with STATE_LOCK:
                self._accepted |= {pin.origin}
            await self._save(LINEARIZABLE)
        return lost

    async def _replace_pin(self, lost: Checkpoint, seen: Checkpoint) -> None:
        """Replace a pin wherever it still is. Another caller may have replaced it already."""
        found = self._file.load() if self._file else None
        if self._file and found and found.pin == lost:
            with STATE_LOCK:
                self._merge_keys(found)
            self._trusted.check(seen)  # The file's key changes may have retired its signer.
            state = State(self.keys, seen, accepted=found.accepted | {seen.origin})
            await self._file.swap(found, state, self._io, keeps_audit=False)
        with STATE_LOCK:
            if self.pin == lost:
                self._start_era(seen)

    def _start_era(self, pin: Checkpoint) -> None:
        """The caller holds the lock."""
        self._trusted.remember_pin_signers()
        self.pin = pin
        self._era += 1
        self._prefixes.clear()
        self._witnessed = None

    async def _await_witnesses(self, seen: Checkpoint, consistency: Consistency) -> None:
        """Unless seen meets the policy, pin a checkpoint that does and that is at least as large.

        The ledger proves a new entry before its witnesses have responded.
        """
        witnessed = self._witnessed
        if not self._policy or (witnessed and covers(witnessed, seen)):
            return
        if not (shortfall := self._policy.find_shortfall(seen)):
            return
        for _ in range(_COSIGN_POLLS):
            try:
                published = await self._fetcher.fetch_checkpoint(consistency, current=False)
            except ServerError as error:
                if error.code != "no_route":  # A new ledger has not published anything yet.
                    raise
            else:
                if covers(published, seen) and not self._policy.find_shortfall(published):
                    await self._trusted.check_checkpoint(published, consistency)
                    await self._advance(published, consistency)
                    self._witnessed = published
                    return
            await self._io.sleep(_COSIGN_INTERVAL)
        raise shortfall

    async def _advance(
        self,
        seen: Checkpoint,
        consistency: Consistency,
        paths: Paths | None = None,
        *,
        is_stored: bool = False,
    ) -> Checkpoint:
        """Pin the newer of seen and the pin, if they are consistent.

        is_stored indicates that seen is from the state file, and not from the server.
        """
        while True:
            era, pin = self.era, self.pin
            if pin and (seen == pin or seen in self._prefixes):
                return self.pin or pin
            if pin and pin.origin == seen.origin:
                is_server_behind = seen.size > pin.size if is_stored else seen.size < pin.size
                # For a read, only a request reveals that the server has been rolled back.
                must_ask = is_server_behind and not consistency.is_receipt
                known = paths if must_ask else self._find_paths(pin, seen, paths)
                # The server must have the entries of a stored pin, like those of the client's own.
                pinned, served = (seen, pin) if is_stored and is_server_behind else (pin, seen)
                await check_same_tree(self._fetcher, pinned, served, consistency, known)
            elif pin:
                await self._check_across_origins(pin, seen, consistency)
            with STATE_LOCK:
                if era != self._era:
                    # The check was against a pin that has been abandoned since.
                    continue
                if pin and not is_newer(seen, pin):
                    # A prefix of that pin is also a prefix of every later pin of the era.
                    if len(self._prefixes) >= _MAX_PREFIXES:
                        self._prefixes.clear()
                    self._prefixes.add(seen)
                    return self.pin or pin
                if self.pin is pin:  # Otherwise a concurrent call has moved it, so check again.
                    self._trusted.remember_pin_signers()
                    self.pin = seen
                    return seen

    def _find_paths(self, pin: Checkpoint, seen: Checkpoint, given: Paths | None) -> Paths | None:
        """Return the proofs of a response, or else one from the shared hashes."""
        old, new = (pin, seen) if pin.size < seen.size else (seen, pin)
        is_given = given and given.get((old.size, new.size))
        if is_given or not self._hashes or not 0 < old.size < new.size:
            return given
        return {(old.size, new.size): self._hashes.find_path(old, new) or []}

    async def _check_across_origins(
        self, pin: Checkpoint, seen: Checkpoint, consistency: Consistency
    ) -> None:
        keys, one, other = self.keys, pin.origin, seen.origin
        knows_failover = keys.leads_to(one, other) or keys.leads_to(other, one)
        listed = [] if knows_failover else (await self._trusted.follow_changes(consistency)).changes
        await check_across_origins(self._fetcher, self.keys, listed, pin, seen, consistency)

    async def _check_stored_pin(self, consistency: Consistency) -> None:
        """Merge another process's pin if the client's has not moved, so that `_save` reads nothing.

        The server may have been rolled back to exactly the client's pin. A write would move it.
        """
        saved = self._saved
        if not self._file or not saved or saved.pin != self.pin or consistency.is_receipt:
            return
        found = self._file.load()
        if not found or found.pin == saved.pin:
            return
        await self._merge(found, consistency)
        self._note_saved(found)

    def _note_saved(self, found: State) -> None:
        with STATE_LOCK:
            self._accepted |= found.accepted
            self._saved = found

    async def _save(self, consistency: Consistency) -> None:
        """Bring the state file up to date, after merging what other processes have stored."""
        while self._file:
            with STATE_LOCK:
                state = State(self.keys, self.pin, accepted=self._accepted) if self.pin else None
                expected = self._saved
                has_lost_pin = expected is not None and self._judge(expected) == "replace"
            if state is None or state == expected:
                return
            found = await self._file.swap(expected, state, self._io, keeps_audit=not has_lost_pin)
            if found != state:
                self._hashes = self._hashes or SharedHashes(self._file.path)
                await self._merge(found, consistency)
            self._note_saved(found)

    async def _merge(self, found: State, consistency: Consistency) -> None:
        """Take over the keys and the pin that another process has stored."""
        if self._merge_offline(found):
            return
        pin = self.pin
        if pin and descends(found.pin.origin, pin.origin):
            # The file predates a failover or a restore that this client has followed. Its pin is
            # then the earlier claim, whose entries the later origin must have kept.
            await self._check_across_origins(found.pin, pin, consistency)
        else:
            await self._advance(found.pin, consistency, is_stored=True)

    def _merge_offline(self, found: State) -> bool:
        """Take over stored keys and an accepted loss. Report whether that has settled the pin."""
        with STATE_LOCK:
            verdict = self._judge(found)
            if verdict == "replace":
                return True
            self._merge_keys(found)
            if verdict == "compare":
                return False
            origin = found.pin.origin
            if not any(leads(origin, key.origin) for key, _ in self.keys.current):
                raise InconclusiveError(
                    f"the state file has accepted a loss and continues with {origin}, for which "
                    "the client has no key; give it the ledger's new verifier key"
                )
            pin = self.pin
            if not pin or self.keys.leads_to(pin.origin, origin, pin.size):
                # The failovers have lost no pinned entry, so a contradiction shows a fork.
                return False
            self._start_era(found.pin)
            self._accepted |= found.accepted
            self._saved = found
        warn(
            f"the state file records an accepted loss; continuing with {origin}; the former pin "
            f"was {pin.note!r}"
        )
        return True

    def _judge(self, stored: State) -> str:
        """Return the verdict of `judge_stored_pin`. The caller holds the lock."""
        if not self.pin:
            return "compare"
        own = Lineage(self.pin.origin, self._accepted)
        return judge_stored_pin(own, Lineage(stored.pin.origin, stored.accepted))

    def _merge_keys(self, found: State) -> None:
        """The caller holds the lock."""
        if self._saved and is_put_back(found.pin, self._saved.pin):
            return
        pin = self.pin
        was_trusted = pin is not None and self._trusted.is_trusted(pin)
        if not self._trusted.merge(found.keys) or not pin:
            return
        is_ahead_of_file = pin.origin == found.pin.origin and pin.size > found.pin.size
        if is_ahead_of_file and was_trusted and not self._trusted.is_trusted(pin):
            # Only a retired key, which may have leaked, vouches for the further entries.
            self._start_era(found.pin)
