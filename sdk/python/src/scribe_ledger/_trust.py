"""The trusted keys and the pin: the newest checkpoint that the client has accepted."""

import json
import threading
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime, timezone

from ._consistency import current_stale_read, reading
from ._errors import (
    ForbiddenError,
    ForkError,
    InconclusiveError,
    LostTailError,
    ProofDeniedError,
    ProtocolError,
    RollbackError,
    ScribeError,
    ServerError,
    UnavailableError,
    UnprovableError,
    VerificationError,
    require,
    too_old,
)
from ._proofs import merkle
from ._proofs.inclusion import parse_consistency
from ._proofs.keys import MAX_CHANGES, Change, Keys, parse_valid_changes
from ._proofs.note import Signer, Verifier, parse_checkpoint, signers_of
from ._proofs.origin import descends, is_across_restore
from ._proofs.policy import Policy
from ._proofs.state import State
from ._results import Checkpoint
from ._retired import ROTATION_ATTEMPTS, RetiredSignerError, repeat_if_retired
from ._statefile import StateFile
from ._transport import Transport, backoff
from ._wire import Params, Request, Response, build_target, parsing

# Consistency proofs that arrived with another response, by their two sizes.
Paths = Mapping[tuple[int, int], list[bytes]]

MAX_PROOF_BYTES = 64 << 20

_MAX_PREFIXES = 64
_CHECKPOINT_ATTEMPTS = 5
# A ledger contacts its witnesses once a second, and by default waits 5 s for them.
_COSIGN_POLLS, _COSIGN_INTERVAL = 40, 0.25
_MAX_LOST_PINS = 3  # The client and its state file can each have one.


class Trust:
    """Safe for concurrent use. The lock is never held during I/O."""

    def __init__(
        self,
        transport: Transport,
        given: list[Verifier],
        file: StateFile | None,
        policy: Policy | None,
    ) -> None:
        self._transport, self._given, self._file = transport, given, file
        self._policy = policy
        self._witnessed: Checkpoint | None = None  # meets the policy, and is a prefix of the pin
        self._lock = threading.Lock()
        self._saved = file.load() if file else None  # always covered by the keys and the pin
        stored = self._saved.keys if self._saved else Keys()
        self.keys = stored.with_given(given)
        self.pin = self._saved.pin if self._saved else None
        self._prefixes: set[Checkpoint] = set()  # known to be consistent with the pin
        self._era = 0
        self.denials = 0  # the number of requests for proofs that got a 403
        self._refreshed_for: set[Signer] | None = None
        if not self.keys.current:
            raise ValueError("state_file has no keys yet; pass verify= too")

    @property
    def size(self) -> int:
        return pin.size if (pin := self.pin) else 0

    @property
    def era(self) -> int:
        """Changes whenever the pin is replaced without a proof of consistency."""
        with self._lock:
            return self._era

    async def fetch(
        self,
        path: str,
        key: bytes = b"",
        params: Params | None = None,
        limit: int = MAX_PROOF_BYTES,
    ) -> bytes:
        return (await self.send(Request("GET", build_target(path, key, params), limit=limit))).body

    async def send(self, request: Request) -> Response:
        """Request a proof, which must have a signed checkpoint."""
        request.headers["X-Scribe-Signature"] = "required"
        try:
            return await self._transport.send(request)
        except ForbiddenError as error:
            self.denials += 1
            raise ProofDeniedError(
                f"the access key may not fetch the proof: {error}; if a gateway adds an access key "
                "with prefixes, pass signed_answers=True"
            ) from error
        except ServerError as error:
            if request.method == "POST" and (error.code == "no_route" or error.status == 405):
                raise too_old() from error
            raise

    @repeat_if_retired
    async def fetch_current(self, at_least: int = 0) -> Checkpoint:
        """Accept a checkpoint of all committed entries, and return the pin."""
        for attempt in range(_CHECKPOINT_ATTEMPTS):
            if attempt:  # An archive may lag by a second.
                await self._transport.io.sleep(backoff(attempt))
            try:
                with reading(None if attempt else current_stale_read()):
                    note = await self.fetch("/checkpoint", params={"current": True})
            except ServerError as error:
                if error.code == "no_route":  # A new ledger has not signed anything yet.
                    continue
                raise
            pin = await self.accept(parse_checkpoint(note.decode(errors="surrogateescape")))
            if pin.size >= at_least:
                return pin
        raise UnprovableError(f"the server has no signed checkpoint of at least {at_least} entries")

    async def accept(self, seen: Checkpoint, paths: Paths | None = None) -> Checkpoint:
        """Check a checkpoint's signature and its consistency with the pin. Return the new pin."""
        while True:
            await self._check_signature(seen)
            keys = self.keys
            await self._await_witnesses(seen)
            pin = await self._advance(seen, paths or {})
            await self._save()
            await self._await_witnesses(self.pin or pin)  # It may be from the state file.
            if self.keys == keys:  # Otherwise the signer may have been retired.
                return pin

    async def check_note(self, note: Checkpoint) -> None:
        """Check that a trusted key has signed another note about an accepted checkpoint."""
        if self._is_signed(note):
            return
        if not self.keys.has_signed(note) and signers_of(note.note):
            self._check_not_replaced(note, await self._find_signer(note))
        try:
            self.keys.check(note, datetime.now(timezone.utc))
        except VerificationError as error:
            if not self.keys.has_signed(note):
                raise
            raise RetiredSignerError("the response's signer has been retired; try again") from error

    async def check_signed_prefix(self, prefix: Checkpoint, under: Checkpoint) -> None:
        """Check that a trusted key has signed a note about a prefix of an accepted checkpoint."""
        is_within = prefix.origin == under.origin and prefix.size <= under.size
        require(is_within, "the signed time is not within the checkpoint")
        await self.check_note(prefix)
        await self.check_same_tree(under, prefix, {})

    async def accept_loss(self) -> range:
        """Replace a pin whose entries were lost, and return their seqs."""
        lost = range(0)
        for _ in range(_MAX_LOST_PINS):
            try:
                await self.fetch_current()
                return lost
            except LostTailError as error:
                lost = max(lost, error.seqs, key=len)
                await self._replace_pin(
                    parse_checkpoint(error.pinned), parse_checkpoint(error.seen)
                )
        await self.fetch_current()
        return lost

    async def _replace_pin(self, lost: Checkpoint, seen: Checkpoint) -> None:
        if self._file and (found := self._file.load()) and found.pin == lost:
            self._merge_keys(found)
            self.keys.check(seen, datetime.now(timezone.utc))
            state = State(self.keys, seen)
            await self._file.swap(found, state, self._transport.io, keeps_audit=False)
        with self._lock:
            if self.pin == lost:
                self._start_era(seen)

    def _start_era(self, pin: Checkpoint) -> None:
        """The caller holds the lock."""
        self.pin, self._era = pin, self._era + 1
        self._prefixes.clear()
        self._witnessed = None

    async def _await_witnesses(self, seen: Checkpoint) -> None:
        """Unless seen meets the policy, pin a checkpoint that does and that is at least as large.

        The ledger proves a new entry before its witnesses have responded.
        """
        if not self._policy or _reaches(self._witnessed, seen):
            return
        if not (shortfall := self._policy.find_shortfall(seen)):
            return
        for _ in range(_COSIGN_POLLS):
            try:
                note = await self.fetch("/checkpoint")
            except ServerError as error:
                if error.code != "no_route":
                    raise
            else:
                published = parse_checkpoint(note.decode(errors="surrogateescape"))
                if _reaches(published, seen) and not self._policy.find_shortfall(published):
                    await self._check_signature(published)
                    await self._advance(published, {})
                    self._witnessed = published
                    return
            await self._transport.io.sleep(_COSIGN_INTERVAL)
        raise shortfall

    async def _check_signature(self, seen: Checkpoint) -> None:
        signers = {signer for signer in signers_of(seen.note) if signer.name == seen.origin}
        if not self._is_signed(seen):
            if signers:
                self._check_not_replaced(seen, await self._find_signer(seen))
        elif self.keys.may_be_outdated(seen) and signers != self._refreshed_for:
            with suppress(ScribeError):  # A server can equally omit a change.
                await self._follow_key_changes()
                self._refreshed_for = signers
        try:
            self.keys.check(seen, datetime.now(timezone.utc))
        except VerificationError:  # Even a signer that was trusted above may be retired by now.
            await self._check_not_overtaken(seen)
            raise

    def _check_not_replaced(self, seen: Checkpoint, changes: list[Change]) -> None:
        """Distinguish a key that an honest ledger can have from one that is simply not trusted."""
        valid = self.keys.valid_at(datetime.now(timezone.utc))
        is_claimed = any(key.signer in signers_of(seen.note) for key in valid)
        if is_claimed or self.keys.find_exceeded_end(seen):
            return
        if any(key.origin.startswith(seen.origin + "/") for key in valid):
            raise _former_origin(seen)
        if self.keys.is_replaced_in(changes, seen.origin):
            raise InconclusiveError(
                f"the checkpoint of {seen.size} entries of {seen.origin} is not signed by a "
                "trusted key; the ledger reports that it was restored or has lost its signing "
                "key, so ask its operator for the current verifier key"
            )

    async def _check_not_overtaken(self, seen: Checkpoint) -> None:
        """Raise an error if a retired key has signed a prefix of a trusted checkpoint."""
        if not self.keys.has_signed(seen):
            return
        newer = self.pin
        if not newer or newer.size <= seen.size:  # The pin moves only after the keys have changed.
            newer = await self._fetch_trusted()
        if newer and newer.origin == seen.origin and newer.size > seen.size:
            await self.check_same_tree(newer, seen, {})
            raise RetiredSignerError(
                f"the checkpoint of {seen.size} entries is signed by a key that has since been "
                "retired; try again, or use another node"
            )

    async def _fetch_trusted(self) -> Checkpoint | None:
        """Return the current checkpoint, if a trusted key has signed it."""
        for _ in range(ROTATION_ATTEMPTS):
            try:
                with reading(None):
                    note = await self.fetch("/checkpoint", params={"current": True})
                    current = parse_checkpoint(note.decode(errors="surrogateescape"))
                    if not self._is_signed(current):
                        await self._follow_key_changes()
            except (UnavailableError, ProtocolError):  # Neither shows that there is none.
                raise
            except ScribeError:
                break
            if self._is_signed(current):
                return current
        return None

    async def _find_signer(self, note: Checkpoint) -> list[Change]:
        """Follow the key changes up to a note's signer, which a lagging member may not know yet."""
        changes = await self._follow_key_changes()
        if not current_stale_read() or self.keys.has_signed(note):
            return changes
        with reading(None):
            return await self._follow_key_changes()

    def _is_signed(self, checkpoint: Checkpoint) -> bool:
        try:
            self.keys.check(checkpoint, datetime.now(timezone.utc))
        except VerificationError:
            return False
        return True

    async def _follow_key_changes(self) -> list[Change]:
        body = await self.fetch("/checkpoint/key/changes")
        with parsing("list of key changes"):
            changes = list(parse_valid_changes(json.loads(body)["changes"][:MAX_CHANGES]))
        with self._lock:
            self.keys = self.keys.follow(changes)
        return changes

    async def _advance(self, seen: Checkpoint, paths: Paths) -> Checkpoint:
        """Pin the newer of seen and the pin, if they are consistent."""
        while True:
            era, pin = self.era, self.pin
            if pin and (seen == pin or seen in self._prefixes):
                return self.pin or pin
            if pin and pin.origin == seen.origin:
                await self.check_same_tree(pin, seen, paths)
            elif pin:
                await self._check_across_origins(pin, seen)
            with self._lock:
                if era != self._era:
                    continue
                if pin and not _is_newer(seen, pin):
                    if len(self._prefixes) >= _MAX_PREFIXES:
                        self._prefixes.clear()
                    self._prefixes.add(seen)
                    return self.pin or pin
                if self.pin is pin:
                    self.pin = seen
                    return seen

    async def check_same_tree(self, pin: Checkpoint, seen: Checkpoint, paths: Paths) -> None:
        old, new = sorted((pin, seen), key=lambda checkpoint: checkpoint.size)
        path = paths.get((old.size, new.size), [])
        if 0 < old.size < new.size and not path:
            try:
                params: Params = {"from": old.size, "to": new.size}
                body = await self.fetch("/v1/proof/consistency", params=params)
            except ServerError as error:
                if error.code != "bad_request" or new is seen:
                    raise
                raise RollbackError(
                    f"the pinned checkpoint has {pin.size} entries, but the server has only "
                    f"{seen.size}; retry once it has caught up, or use another node"
                ) from error
            path = parse_consistency(body, old.size, new.size)
        try:
            merkle.check_consistency(old.size, old.root, new.size, new.root, path)
        except VerificationError as error:
            raise _fork(pin, seen, str(error)) from None

    async def _check_across_origins(self, pin: Checkpoint, seen: Checkpoint) -> None:
        """Check checkpoints that a failover or a restore separates."""
        pairs = (pin, seen), (seen, pin)
        changes: list[Change] = []
        if not any(self.keys.leads_to(a.origin, b.origin) for a, b in pairs):
            changes = await self._follow_key_changes()
        for older, newer in pairs:
            succession = self.keys.succession_of(older.origin)
            if succession and succession.end and self.keys.leads_to(older.origin, newer.origin):
                await self.check_same_tree(succession.end, newer, {})
                if older.size > succession.end.size:
                    raise _lost_tail(older, newer, succession.end.size, is_failover=True)
                return await self.check_same_tree(pin, seen, {})
        if descends(seen.origin, pin.origin):
            raise _former_origin(seen)
        is_sibling = pin.size > 0 and descends(pin.origin.partition("/")[0], seen.origin)
        if not (descends(pin.origin, seen.origin) or is_sibling):
            raise _fork(pin, seen, "the origins differ")
        try:
            if seen.size < pin.size:
                raise _fork(pin, seen, "the origins differ, and pinned entries are missing")
            return await self.check_same_tree(pin, seen, {})
        except ForkError:
            kept = _count_kept([*changes, *self.keys.changes], pin.origin, seen.origin)
            if kept is None or kept >= pin.size:
                raise
            raise _lost_tail(pin, seen, kept, is_failover=False) from None

    async def _save(self) -> None:
        """Bring the state file up to date, after merging what other processes have stored."""
        while self._file:
            with self._lock:
                if self.pin is None or (state := State(self.keys, self.pin)) == self._saved:
                    return
                expected = self._saved
            found = await self._file.swap(expected, state, self._transport.io)
            if found != state:
                self._merge_keys(found)
                if (pin := self.pin) and descends(found.pin.origin, pin.origin):
                    await self._check_across_origins(found.pin, pin)
                else:
                    await self._advance(found.pin, {})
            self._saved = found
            if found == state:
                return

    def _merge_keys(self, found: State) -> None:
        with self._lock:
            keys = found.keys.with_given(self._given).follow(self.keys.changes)
            if not found.keys.current or keys == self.keys:
                return
            self.keys = keys
            if self.pin and self.pin.size > found.pin.size and not self._is_signed(self.pin):
                self._start_era(found.pin)  # A retired key had signed the pin.


def link_sizes(since: int, seen: Checkpoint, path: list[bytes]) -> Paths:
    """Return the consistency proof of a response to a request that named the size since."""
    return {(min(since, seen.size), max(since, seen.size)): path}


def _reaches(a: Checkpoint | None, b: Checkpoint) -> bool:
    return bool(a and a.size >= b.size and (a.origin == b.origin or descends(b.origin, a.origin)))


def _is_newer(a: Checkpoint, b: Checkpoint) -> bool:
    return a.size > b.size or (a.size == b.size and descends(b.origin, a.origin))


def _count_kept(changes: list[Change], pinned: str, seen: str) -> int | None:
    """Return how many entries two origins share, if a restore leads from pinned to seen."""

    def leads(ancestor: str, origin: str) -> bool:
        return ancestor == origin or descends(ancestor, origin)

    restores = [
        (change.origin, *change.former)
        for change in changes
        if change.former and leads(change.origin, seen) != leads(change.origin, pinned)
    ]
    formers = [former for new, former, _ in restores if leads(new, seen)]
    if any(leads(former, pinned) for former in formers):
        return min(size for _, _, size in restores)
    # A ledger lists only its latest restore. An earlier one may have lost any entry.
    return 0 if any(is_across_restore(former, [pinned]) for former in formers) else None


def _lost_tail(pin: Checkpoint, seen: Checkpoint, kept: int, *, is_failover: bool) -> LostTailError:
    cause = "was restored and has lost some or all of the"
    recovery = "write them again if you need them"
    if is_failover:
        cause = "has failed over and has lost"
        recovery = "ask the operator to recover them with scribe reconcile"
    return LostTailError(
        f"the ledger {cause} entries {kept} to {pin.size - 1} of {pin.origin}, which "
        f"the pinned checkpoint covers; {recovery}, and accept the loss with accept_loss()",
        range(kept, pin.size),
        pin.note,
        seen.note,
    )


def _former_origin(seen: Checkpoint) -> InconclusiveError:
    return InconclusiveError(
        f"the origin {seen.origin} predates a failover or restore; use a member of the new cluster"
    )


def _fork(pin: Checkpoint, seen: Checkpoint, cause: str) -> ForkError:
    return ForkError(
        f"the ledger is not the one seen before: pinned {pin.size} entries of {pin.origin}, now "
        f"{seen.size} of {seen.origin}: {cause}",
        pin.note,
        seen.note,
    )
