"""Decides when a client accepts a new key, a checkpoint or a loss. It performs no I/O.

Which key changes are valid is in `_proofs/keys.py`. `TrustedKeys`, `Trust` and `_trust_trees.py`
gather the facts for these functions, and act on their results.
"""

from collections.abc import Collection, Sequence
from typing import Literal, NamedTuple

from ._proofs.keys import Change, Keys
from ._proofs.note import Verifier, is_signed_by
from ._proofs.origin import descends, is_across_restore, leads
from ._results import Checkpoint


class SignatureFacts(NamedTuple):
    """What the client knows about the signatures of a checkpoint."""

    is_trusted: bool = False  # A key that is valid now has signed it.
    names_signer: bool = False  # It has a signature in the name of its origin.
    # It has a signature by an unknown key, or several keys without an expiry are trusted.
    suggests_rotation: bool = False
    was_refreshed: bool = False  # The last optional refresh was for the same signers.


def decide_key_refresh(facts: SignatureFacts) -> Literal["required", "optional", "none"]:
    """Decide whether to fetch the key changes before judging a checkpoint's signature."""
    if not facts.is_trusted:
        # Only a key change can make its signer trusted. Without a signer, none can help.
        return "required" if facts.names_signer else "none"
    if facts.suggests_rotation and not facts.was_refreshed:
        # The trusted signer may have been retired. A failed request does not reject the checkpoint,
        # because a server can equally omit a change.
        return "optional"
    return "none"


class SignerFacts(NamedTuple):
    """What the client knows about the signer of a note, once it has followed the key changes."""

    names_valid_key: bool = False  # A signature claims to be by a key that is valid now.
    exceeds_failover: bool = False  # A failover ended the note's origin at a smaller size.
    trusts_later_origin: bool = False  # A valid key is for a successor of the note's origin.
    reports_new_key: bool = False  # The ledger lists a restore or a lost key, without endorsement.
    is_archive: bool = False  # The server states that it is an archive reader.
    is_signer_known: bool = False  # A key that is or was trusted has signed the note.
    trusts_origin: bool = False  # A valid key is for the note's origin.


def judge_signer(
    facts: SignerFacts,
) -> Literal["verify", "former_origin", "needs_new_key", "archive_may_predate"]:
    """Distinguish a key that an honest ledger can have from one that is simply not trusted.

    "verify" leaves the verdict to the signature. The other results reject the note as inconclusive.
    """
    if facts.names_valid_key or facts.exceeds_failover:
        # A bad signature in a trusted name, or entries beyond a signed end, have no honest cause.
        return "verify"
    if facts.trusts_later_origin:
        # A member of the former cluster may still be running.
        return "former_origin"
    if facts.reports_new_key:
        # Anyone can claim a restore or a lost key, so only the user can supply the new key.
        return "needs_new_key"
    if facts.is_archive and facts.trusts_origin and not facts.is_signer_known:
        # The rotation that has introduced the trusted key may not be published yet.
        return "archive_may_predate"
    return "verify"


class Failover(NamedTuple):
    """A trusted key has signed that the origin of `older` ended at `end`, before `newer`."""

    older: Checkpoint
    newer: Checkpoint
    end: Checkpoint

    @property
    def has_lost_entries(self) -> bool:
        return self.older.size > self.end.size


def relate_origins(
    keys: Keys, pin: Checkpoint, seen: Checkpoint
) -> Failover | Literal["restore", "former_origin", "unrelated"]:
    """Decide what separates the pin from a trusted checkpoint of another origin."""
    for older, newer in (pin, seen), (seen, pin):
        succession = keys.succession_of(older.origin)
        if succession and succession.end and keys.leads_to(older.origin, newer.origin):
            return Failover(older, newer, succession.end)
    if descends(seen.origin, pin.origin):
        # The client has already moved to the restored ledger, and never goes back.
        return "former_origin"
    is_restored_from_pin = descends(pin.origin, seen.origin)
    # Two restores of one backup are siblings. An empty pin shares no entry that could show that.
    is_sibling = pin.size > 0 and descends(pin.origin.partition("/")[0], seen.origin)
    return "restore" if is_restored_from_pin or is_sibling else "unrelated"


def find_lost_seqs(changes: Sequence[Change], pin: Checkpoint, origin: str) -> range:
    """Return the pinned entries that the restores on the way to an origin admit to have lost.

    A restored ledger that contradicts the pin is a fork if there are none. Otherwise the user can
    accept the loss.
    """
    # Restores that precede both origins have lost nothing that the pin covers.
    restores = [
        (change.origin, *change.former)
        for change in changes
        if change.former and leads(change.origin, origin) != leads(change.origin, pin.origin)
    ]
    formers = [former for new, former, _ in restores if leads(new, origin)]
    if any(leads(former, pin.origin) for former in formers):
        kept = min(size for _, _, size in restores)
        return range(kept, pin.size)
    if any(is_across_restore(former, [pin.origin]) for former in formers):
        # A ledger lists only its latest restore. An earlier one may have lost any entry.
        return range(pin.size)
    return range(0)


def is_newer(seen: Checkpoint, pin: Checkpoint) -> bool:
    """Report whether a checkpoint that is consistent with the pin replaces it."""
    # A failover or a restore can change the origin before it adds an entry.
    has_later_origin = seen.size == pin.size and descends(pin.origin, seen.origin)
    return seen.size > pin.size or has_later_origin


def covers(witnessed: Checkpoint, seen: Checkpoint) -> bool:
    """Report whether the cosignatures of a checkpoint also vouch for one consistent with it."""
    is_same_or_later = witnessed.origin == seen.origin or descends(seen.origin, witnessed.origin)
    return is_same_or_later and witnessed.size >= seen.size


class Lineage(NamedTuple):
    """The origin of a pin, and the origins up to which the user has accepted a loss."""

    origin: str
    accepted: frozenset[str] = frozenset()


def judge_stored_pin(own: Lineage, stored: Lineage) -> Literal["adopt", "replace", "compare"]:
    """Decide whether an accepted loss separates the client's pin from that of its state file.

    With "compare" there is none, so the two pins must be consistent.
    """
    if _has_accepted_more(stored, own):
        return "adopt"
    was_left = descends(stored.origin, own.origin) or stored.origin in own.accepted
    if was_left and _has_accepted_more(own, stored):
        # Someone has put back a file from before a loss that the client knows to be accepted.
        return "replace"
    return "compare"


def _has_accepted_more(later: Lineage, earlier: Lineage) -> bool:
    """Report whether only later has accepted a loss that lies between the two origins."""
    return any(
        leads(origin, later.origin)
        and not leads(origin, earlier.origin)
        and is_across_restore(origin, [earlier.origin])
        for origin in later.accepted - earlier.accepted
    )


def is_put_back(found: Checkpoint, saved: Checkpoint) -> bool:
    """Report whether a state file has an earlier pin than it had, so that its keys are outdated."""
    if found.origin == saved.origin:
        return found.size < saved.size
    return descends(found.origin, saved.origin)


def is_retired(key: Verifier, pin: Checkpoint | None, replaced: Collection[Verifier]) -> bool:
    """Report whether a key in a file that was reread is one that the ledger has left behind.

    `replaced` has the keys that have signed one of the client's pins, and are no longer trusted.
    """
    if not pin or is_signed_by(pin.note, key):
        # The operator can undo a mistaken replacement, until the pin has moved on.
        return False
    return key in replaced or descends(key.origin, pin.origin)
