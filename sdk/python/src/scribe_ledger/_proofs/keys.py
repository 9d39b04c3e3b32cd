"""Trusted keys and the signed changes that replace them: see docs/reference/format/trust.md."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import NamedTuple

from .._encoding import parse_time, to_micros
from .._errors import VerificationError
from .._results import Checkpoint
from .note import Verifier, check_signature, is_signed_by, parse_verifier, signers_of

MAX_CHANGES = 256
MAX_CHANGE_BYTES = 16 << 10

_NUMBER = r"(?:0|[1-9][0-9]{0,19})"
_TIME = r"[0-9-]{10}T[0-9:]{8}\.[0-9]{6}Z"
_CHANGE = re.compile(
    r"scribe ledger keys, version 1\n"
    rf"origin (?P<origin>\S+)\nafter (?P<after>{_NUMBER})\ncluster [^\x00-\x20]{{1,64}}\n"
    r"reason (?P<reason>founded|replaced|lost|restored)\n"
    rf"(?:former (?P<former>[^\s+]+) (?P<size>{_NUMBER})\n"
    # To the ledger, a root of zeros means that the origin has not ended, so it never writes one.
    r"(?:ends (?!0{64})(?P<root>[0-9a-f]{64})\n)?)?"
    rf"(?P<keys>(?:key \S+(?: until {_TIME})?\n){{1,8}})\n"
)


class TrustedKey(NamedTuple):
    verifier: Verifier
    until: datetime | None = None


class Change(NamedTuple):
    note: str
    origin: str
    after: int
    reason: str
    keys: tuple[TrustedKey, ...]
    end: Checkpoint | None  # where a failover ended the former origin
    former: tuple[str, int] | None  # the origin before a restore, and how many entries were kept

    @property
    def body(self) -> str:
        return self.note.partition("\n\n")[0]


def parse_expiry(text: str) -> datetime:
    """Parse the expiry of a key. The ledger stores it as a positive number of microseconds."""
    expiry = parse_time(text)
    if to_micros(expiry) <= 0:
        raise ValueError(f"invalid expiry {text!r}")
    return expiry


def parse_change(note: str) -> Change:
    """Parse a key change, which one of its own keys must have signed."""
    if len(note.encode()) > MAX_CHANGE_BYTES or not (match := _CHANGE.match(note)):
        raise ValueError("a key change is malformed")
    if max(int(match["after"]), int(match["size"] or 0)) >= 1 << 64:
        raise ValueError("a number in a key change exceeds 64 bits")
    origin, end = match["origin"], None
    lines = (line.split() for line in match["keys"].splitlines())
    keys = tuple(
        TrustedKey(parse_verifier(f[1]), parse_expiry(f[3]) if f[2:] else None) for f in lines
    )
    if len({key.verifier for key in keys if key.verifier.origin == origin}) < len(keys):
        raise ValueError("a key change lists a key twice, or a key of another origin")
    if match["root"]:
        if match["reason"] != "restored" or match["former"] == origin:
            raise ValueError("a key change ends an origin without a failover")
        end = Checkpoint(match["former"], int(match["size"]), bytes.fromhex(match["root"]), note)
    if not any(is_signed_by(note, key.verifier) for key in keys):
        raise ValueError("no key of a key change has signed it")
    former = (match["former"], int(match["size"])) if match["former"] else None
    return Change(note, origin, int(match["after"]), match["reason"], keys, end, former)


def parse_valid_changes(notes: Iterable[str]) -> Iterator[Change]:
    """Parse a list from an untrusted source, skipping the invalid changes."""
    for note in notes:
        try:
            yield parse_change(note)
        except ValueError, VerificationError:
            continue


@dataclass(frozen=True, slots=True)
class Keys:
    """The keys that follow from the given ones, and the changes that trusted keys have signed."""

    given: tuple[str, ...] = ()
    current: tuple[TrustedKey, ...] = ()
    changes: tuple[Change, ...] = ()
    # The keys that a failover has replaced. They stay valid up to the end of their origin.
    former: tuple[TrustedKey, ...] = field(default=(), compare=False)

    def with_given(self, verifiers: Iterable[Verifier]) -> Keys:
        """Return the keys that follow from verifiers, if there are any, and the known changes."""
        current = tuple(map(TrustedKey, dict.fromkeys(verifiers)))
        given = tuple(sorted(key.verifier.text for key in current))
        if given in ((), self.given):
            return self
        return Keys(given, current, self.changes).follow(self.changes)

    def follow(self, changes: Iterable[Change]) -> Keys:
        """Apply, in order, the changes that a trusted key without an expiry has signed."""
        keys = self
        for change in changes:
            signers = [
                key
                for key in keys.current
                if key.until is None and is_signed_by(change.note, key.verifier)
            ]
            endorsers = [key for key in signers if key.verifier.origin == change.origin]
            if change.end is None:
                after = keys._rotate(change, [key for key in endorsers if key not in change.keys])
            elif keys._contradicts(change, change.end):
                continue
            else:
                after = keys._fail_over(change, change.end.origin, signers)
            if after is not keys or endorsers:
                keys = after._keep(change, is_applied=after is not keys)
        return keys

    def succession_of(self, origin: str) -> Change | None:
        """Return the statement that ended an origin after a failover."""
        return next((c for c in self.changes if c.end and c.end.origin == origin), None)

    def leads_to(self, origin: str, later: str, entries: int = 0) -> bool:
        """Report whether failovers lead from one origin to another, and keep that many entries."""
        for _ in self.changes:  # The statements could form a cycle.
            succession = self.succession_of(origin)
            if not succession or not succession.end or succession.end.size < entries:
                break
            if (origin := succession.origin) == later:
                return True
        return False

    def is_restored_since(self, earlier: Keys) -> bool:
        """Report whether a key is of an origin that is new, and that no failover leads to."""
        formers = {key.origin for key, _ in earlier.current}
        added = {key.origin for key, _ in self.current} - formers
        return bool(formers) and any(
            not any(self.leads_to(former, origin) for former in formers) for origin in added
        )

    def is_replaced_in(self, changes: Iterable[Change], origin: str) -> bool:
        """Report whether changes claim a restore or a lost key that no trusted key has endorsed."""
        return any(
            change.origin == origin
            and change.reason in ("lost", "restored")
            and not any(is_signed_by(change.note, key.verifier) for key in self.current)
            for change in changes
        )

    def has_signed(self, checkpoint: Checkpoint) -> bool:
        """Report whether a known key, which may be retired, has signed a checkpoint."""
        listed = [key.verifier for change in self.changes for key in change.keys]
        known = [*map(parse_verifier, self.given), *listed]
        return any(
            v.origin == checkpoint.origin and is_signed_by(checkpoint.note, v) for v in known
        )

    def may_be_outdated(self, checkpoint: Checkpoint) -> bool:
        """Report whether to fetch the key changes before checking a checkpoint."""
        own = [key for key in self.current if key.verifier.origin == checkpoint.origin]
        unknown = signers_of(checkpoint.note) - {key.verifier.signer for key in own}
        is_ambiguous = sum(key.until is None for key in own) > 1
        return is_ambiguous or any(signer.name == checkpoint.origin for signer in unknown)

    def find_exceeded_end(self, checkpoint: Checkpoint) -> Checkpoint | None:
        """Return where a failover ended a checkpoint's origin, if the checkpoint is beyond that."""
        succession = self.succession_of(checkpoint.origin)
        end = succession.end if succession else None
        return end if end and checkpoint.size > end.size else None

    def check(self, checkpoint: Checkpoint, now: datetime) -> None:
        """Check that a key that is valid now has signed a checkpoint within its origin."""
        if end := self.find_exceeded_end(checkpoint):
            raise VerificationError(
                f"the checkpoint has {checkpoint.size} entries of {checkpoint.origin}, but a "
                f"failover ended that origin at {end.size}; use a member of the new cluster"
            )
        check_signature(checkpoint, self.valid_at(now))

    def valid_at(self, now: datetime) -> list[Verifier]:
        return [key for key, until in self.current + self.former if not until or now < until]

    def _rotate(self, change: Change, retired: list[TrustedKey]) -> Keys:
        if not retired:
            return self
        expiries = dict(self.current)
        kept = {
            verifier: until
            for verifier, until in self.current
            if (verifier, until) not in retired and not (until and verifier.origin == change.origin)
        }
        for verifier, until in change.keys:
            if until is None or verifier in expiries:
                earliest = min(filter(None, [until, expiries.get(verifier)]), default=None)
                kept.setdefault(verifier, earliest)
        return replace(self, current=tuple(TrustedKey(*item) for item in kept.items()))

    def _fail_over(self, change: Change, origin: str, signers: list[TrustedKey]) -> Keys:
        former = tuple(key for key in self.current if key.verifier.origin == origin)
        if not any(key in former for key in signers):
            return self
        kept = tuple(key for key in self.current if key not in former)
        added = tuple(key for key in change.keys if key.verifier not in dict(kept))
        return replace(self, current=kept + added, former=self.former + former)

    def _contradicts(self, change: Change, end: Checkpoint) -> bool:
        known = self.succession_of(end.origin)
        return known is not None and (known.end, known.origin) != (end, change.origin)

    def _keep(self, change: Change, *, is_applied: bool) -> Keys:
        """Store a change. Copies can differ in their signatures, so one that applied wins."""
        by_body = {kept.body: kept for kept in self.changes}
        if is_applied or change.body not in by_body:
            by_body[change.body] = change
        changes = sorted(by_body.values(), key=lambda kept: kept.after)
        return replace(self, changes=tuple(changes[-MAX_CHANGES:]))
