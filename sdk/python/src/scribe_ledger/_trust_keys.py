"""The keys that a client trusts. It follows their changes, and checks signatures with them."""

from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime

from ._consistency import LINEARIZABLE, Consistency
from ._errors import (
    InconclusiveError,
    ProtocolError,
    ScribeError,
    UnavailableError,
    VerificationError,
)
from ._fork import STATE_LOCK
from ._proof_fetcher import ChangeList, ProofFetcher
from ._proofs.keys import Keys
from ._proofs.note import Signer, Verifier, is_signed_by, signers_of
from ._results import Checkpoint
from ._retired import ROTATION_ATTEMPTS, RetiredSignerError
from ._trust_rules import SignatureFacts, SignerFacts, decide_key_refresh, is_retired, judge_signer
from ._trust_trees import check_same_tree, former_origin


class TrustedKeys:
    """Safe for concurrent use. "The lock" is STATE_LOCK, which also guards the pin."""

    def __init__(
        self,
        fetcher: ProofFetcher,
        given: list[Verifier],
        stored: Keys,
        get_pin: Callable[[], Checkpoint | None],
        on_restore: Callable[[], None],
    ) -> None:
        self._fetcher = fetcher
        self._given = given
        self._get_pin = get_pin
        self._on_restore = on_restore
        self._pin_signers: set[Verifier] = set()  # the keys that have signed one of the pins
        self._refreshed_for: set[Signer] | None = None
        self.keys = stored.with_given(given)

    def check(self, note: Checkpoint) -> None:
        """Check that a key that is valid now has signed a note."""
        self.keys.check(note, datetime.now(UTC))

    def is_trusted(self, note: Checkpoint) -> bool:
        return _is_trusted(self.keys, note)

    async def check_checkpoint(self, seen: Checkpoint, consistency: Consistency) -> Keys:
        """Check a checkpoint's signature, after following the key changes that it suggests.

        Return the keys that it was checked with, which a concurrent call may have replaced.
        """
        keys = self.keys
        signers = {signer for signer in signers_of(seen.note) if signer.name == seen.origin}
        facts = SignatureFacts(
            is_trusted=_is_trusted(keys, seen),
            names_signer=bool(signers),
            suggests_rotation=keys.may_be_outdated(seen),
            was_refreshed=signers == self._refreshed_for,
        )
        refresh = decide_key_refresh(facts)
        if refresh == "required":
            await self._find_signer(seen, consistency)
        elif refresh == "optional":
            with suppress(ScribeError):
                await self.follow_changes(consistency)
                self._refreshed_for = signers
        elif facts.is_trusted:
            return keys
        keys = self.keys
        try:
            keys.check(seen, datetime.now(UTC))
        except VerificationError:  # Even a signer that was trusted above may be retired by now.
            await self._check_not_overtaken(seen, consistency)
            raise
        return keys

    async def check_note(self, note: Checkpoint, consistency: Consistency) -> None:
        """Check that a trusted key has signed another note about an accepted checkpoint."""
        if self.is_trusted(note):
            return
        has_unknown_signer = not self.keys.has_signed(note) and bool(signers_of(note.note))
        if has_unknown_signer:
            await self._find_signer(note, consistency)
        try:
            self.check(note)
        except VerificationError as error:
            if not self.keys.has_signed(note):
                raise
            raise RetiredSignerError("the response's signer has been retired; try again") from error

    async def follow_changes(self, consistency: Consistency) -> ChangeList:
        """Apply the changes that a trusted key has signed. Return all that the ledger lists."""
        listed = await self._fetcher.fetch_key_changes(consistency)
        with STATE_LOCK:
            self._set_keys(self.keys.follow(listed.changes))
        return listed

    def merge(self, stored: Keys) -> bool:
        """Add what another process has stored, and report whether that has changed the keys.

        The caller holds the lock.
        """
        keys = stored.with_given(self._given).follow(self.keys.changes)
        if not stored.current or keys == self.keys:
            return False
        self._set_keys(keys)
        return True

    def _set_keys(self, keys: Keys) -> None:
        """The caller holds the lock."""
        if keys.is_restored_since(self.keys):
            self._on_restore()
        self.keys = keys

    def remember_pin_signers(self) -> None:
        """Record who has signed the pin, so that a key file cannot revive those keys later.

        The caller holds the lock, and calls this before it changes the pin.
        """
        if pin := self._get_pin():
            unrecorded = dict(self.keys.current).keys() - self._pin_signers
            self._pin_signers |= {key for key in unrecorded if is_signed_by(pin.note, key)}

    def replace_given(self, verifiers: list[Verifier]) -> None:
        """Continue from the keys that the user gives now, except for the retired ones.

        The caller holds the lock.
        """
        self.remember_pin_signers()
        given = [key for key in verifiers if not self._revives(key)]
        if not given or given == self._given:
            return
        self._given = given
        self._set_keys(self.keys.with_given(given))

    def _revives(self, given: Verifier) -> bool:
        """Report whether a given key is retired, or the known changes lead to a retired one."""
        if given in self._given:
            return False
        successors = Keys(changes=self.keys.changes).with_given([given]).current
        replaced = self._pin_signers - dict(self.keys.current).keys()
        return any(is_retired(key, self._get_pin(), replaced) for key, _ in successors)

    async def _find_signer(self, note: Checkpoint, consistency: Consistency) -> None:
        """Follow the key changes up to a note's signer. Raise an error if the user must act."""
        listed = await self.follow_changes(consistency)
        if consistency.is_stale and not self.keys.has_signed(note):
            # A lagging member may not know the change yet.
            listed = await self.follow_changes(LINEARIZABLE)
        keys = self.keys
        valid = keys.valid_at(datetime.now(UTC))
        facts = SignerFacts(
            names_valid_key=any(key.signer in signers_of(note.note) for key in valid),
            exceeds_failover=keys.find_exceeded_end(note) is not None,
            trusts_later_origin=any(key.origin.startswith(note.origin + "/") for key in valid),
            reports_new_key=keys.is_replaced_in(listed.changes, note.origin),
            is_archive=listed.is_archive,
            is_signer_known=keys.has_signed(note),
            trusts_origin=any(key.origin == note.origin for key in valid),
        )
        verdict = judge_signer(facts)
        if verdict == "former_origin":
            raise former_origin(note)
        if verdict == "needs_new_key":
            raise InconclusiveError(
                f"the checkpoint of {note.size} entries of {note.origin} is not signed by a "
                "trusted key; the ledger reports that it was restored or has lost its signing "
                "key, so ask its operator for the current verifier key"
            )
        if verdict == "archive_may_predate":
            raise InconclusiveError(
                f"the archive's checkpoint of {note.size} entries is NOT verified: its signer may "
                "be an earlier key of the ledger, or a forger's; retry once the archive is "
                "published again, or ask the ledger's operator for that key"
            )

    async def _check_not_overtaken(self, seen: Checkpoint, consistency: Consistency) -> None:
        """Raise an error if a retired key has signed a prefix of a trusted checkpoint.

        An honest response can be in flight during a rotation. The caller then asks again.
        """
        if not self.keys.has_signed(seen):
            return
        newer = self._get_pin()
        if not newer or newer.size <= seen.size:  # The pin moves only after the keys have changed.
            newer = await self._fetch_trusted()
        if newer and newer.origin == seen.origin and newer.size > seen.size:
            await check_same_tree(self._fetcher, newer, seen, consistency)
            raise RetiredSignerError(
                f"the checkpoint of {seen.size} entries is signed by a key that has since been "
                "retired; try again, or use another node"
            )

    async def _fetch_trusted(self) -> Checkpoint | None:
        """Return the current checkpoint, if a trusted key has signed it."""
        for _ in range(ROTATION_ATTEMPTS):
            try:
                current = await self._fetcher.fetch_checkpoint(LINEARIZABLE, current=True)
                if not self.is_trusted(current):
                    await self.follow_changes(LINEARIZABLE)
            except UnavailableError, ProtocolError:  # Neither shows that there is none.
                raise
            except ScribeError:
                break
            if self.is_trusted(current):
                return current
        return None


def _is_trusted(keys: Keys, note: Checkpoint) -> bool:
    try:
        keys.check(note, datetime.now(UTC))
    except VerificationError:
        return False
    return True
