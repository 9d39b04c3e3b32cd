"""Checks that an earlier call has moved the amounts that its record claims, within its bounds.

See "The amounts of an earlier call" in docs/reference/format/transfer.md.
"""

from collections.abc import Mapping, Sequence
from hashlib import sha256
from itertools import batched, chain
from typing import NamedTuple

from ._answers import WITH_VALUES, Answers
from ._balances import has_commitment, parse_balance
from ._consistency import NO_STORE_RETRIES, Consistency
from ._encoding import to_micros
from ._errors import ScribeError, ServerError, VerificationError, is_distrust
from ._outage import Outage
from ._place_prover import Place, PlaceProver
from ._proofs.answer import MAX_INCLUDED
from ._proofs.record import PUT, Record
from ._results import Entry
from ._shared_read import SharedRead
from ._transfer_parser import RecordedAdd, parse_applied_adds
from ._transport import Transport


class Balance(NamedTuple):
    """A proven entry. `value` is None unless the server has shown that it is an integer."""

    record: Record
    value: int | None


class Amounts:
    """Compares one applied record with the entries that are read for it. It performs no I/O.

    `requested` has the adds of this call, which differ from the record's at most in their bounds,
    their flags and the order of their keys.
    """

    def __init__(self, record: Entry, requested: Sequence[RecordedAdd]) -> None:
        self._record = record
        self._adds = parse_applied_adds(record)
        seqs_by_key = sorted(self._adds, key=lambda seq: self._adds[seq].key)
        self._requested = dict(
            zip(seqs_by_key, sorted(requested, key=lambda a: a.key), strict=True)
        )
        self.seqs = range(min(self._adds), max(self._adds) + 1)
        self._bound: list[Balance] = []
        self.opening: dict[bytes, int | None] = {}  # the balances before `seqs`, as far as known
        self._absent: set[bytes] = set()  # the keys that provably had no live version then
        self.error: ScribeError | None = None

    def bind(self, entries: Mapping[int, Balance]) -> None:
        """Select the entries that are bound to the record."""
        written = to_micros(self._record.time), self._record.principal.encode()
        for seq in self.seqs:
            entry = entries.get(seq)
            if not entry or entry.record.op != PUT or not has_commitment(entry.record.content_type):
                return
            if (entry.record.micros, entry.record.principal) != written:
                return
            self._bound.append(entry)

    @property
    def places(self) -> list[Place]:
        """The places of the versions that precede the bound entries."""
        return [Place(self.seqs.start, entry.record.key) for entry in self._bound]

    def infer_opening(self, versions: Mapping[Place, Record | None]) -> list[int]:
        """Set the opening balances that hashes confirm, and return the seqs of the others."""
        unread = []
        for record, value in self._bound:
            if record.key in self.opening:
                continue
            version = versions[Place(self.seqs.start, record.key)]
            expected = (value or 0) - self._adds[record.seq].amount
            if not version or version.op != PUT:
                self.opening[record.key] = 0
                self._absent.add(record.key)
            elif version.digest == sha256(b"%d" % expected).digest():
                self.opening[record.key] = expected
            else:
                self.opening[record.key] = None
                unread.append(version.seq)
        return unread

    def note_failure(self, error: ScribeError) -> None:
        """Keep the error of an invalid proof. Any other only leaves the amounts unproven."""
        if is_distrust(error):
            self.error = error

    def compare(self) -> bool | ScribeError:
        """Report whether all amounts are proven, or return the error of a failed verification."""
        balances, absent = self.opening.copy(), self._absent.copy()
        matches = 0
        for entry in self._bound:
            seq, key = entry.record.seq, entry.record.key
            before = balances.get(key)
            if breach := _find_breach(self._adds[seq], entry, before, was_absent=key in absent):
                return VerificationError(
                    f"the balance in entry {seq} contradicts the transfer's record in entry "
                    f"{self._record.seq}: {breach}"
                )
            if before is not None and entry.value is not None:
                # An earlier call may have had other bounds, so this is no contradiction.
                matches += self._requested[seq].can_leave(entry.value)
            balances[key] = entry.value
            absent.discard(key)
        return self.error or matches == len(self._adds)


def _find_breach(
    add: RecordedAdd, entry: Balance, before: int | None, *, was_absent: bool
) -> str | None:
    """Return how a bound entry contradicts its add, if it does.

    The key and the bounds need no preceding version, so withholding one cannot hide their breach.
    """
    record, after = entry
    if record.key != add.key.encode():
        return "it has another key"
    if add.if_exists and was_absent:
        return "the add has created a key that had to exist"
    if after is None:
        return None
    if not add.can_leave(after):
        return "it is outside the bounds of the add"
    if before is not None and after - before != add.amount:
        return "it has changed by another amount"
    return None


class AmountChecks:
    """Safe for concurrent use."""

    def __init__(self, transport: Transport, answers: Answers, places: PlaceProver) -> None:
        self._answers = answers
        self._places = places
        self._entries = SharedRead(transport, self._read_entries)
        self._versions = SharedRead(transport, self._read_versions)

    async def check(self, checks: list[Amounts], outage: Outage) -> list[bool | ScribeError]:
        """Return the result of `Amounts.compare` for each applied record."""
        following = await self._fetch({check: list(check.seqs) for check in checks}, outage)
        for check, entries in following.items():
            check.bind(entries)
        unread = await self._infer_opening([check for check in checks if check.places], outage)
        preceding = await self._fetch(unread, outage)
        for check, entries in preceding.items():
            check.opening |= {record.key: value for record, value in entries.values()}
        return [check.compare() for check in checks]

    async def _infer_opening(
        self, checks: list[Amounts], outage: Outage
    ) -> dict[Amounts, list[int]]:
        places = [check.places for check in checks]
        results = await self._versions.run(places, outage, NO_STORE_RETRIES)
        unread = {}
        for check, versions in zip(checks, results, strict=True):
            if isinstance(versions, ScribeError):
                check.note_failure(versions)
            elif seqs := check.infer_opening(versions):
                unread[check] = seqs
        return unread

    async def _fetch(
        self, seqs: dict[Amounts, list[int]], outage: Outage
    ) -> dict[Amounts, dict[int, Balance]]:
        results = await self._entries.run(list(seqs.values()), outage, NO_STORE_RETRIES)
        found = {}
        for check, entries in zip(seqs, results, strict=True):
            if isinstance(entries, ScribeError):
                check.note_failure(entries)
            else:
                found[check] = entries
        return found

    async def _read_entries(
        self, wanted: list[list[int]], consistency: Consistency
    ) -> list[dict[int, Balance]]:
        ordered = sorted(set(chain.from_iterable(wanted)))
        found: dict[int, Balance] = {}
        for page in batched(ordered, MAX_INCLUDED, strict=False):
            found |= await self._read_page(list(page), consistency)
        return [{seq: found[seq] for seq in seqs if seq in found} for seqs in wanted]

    async def _read_page(self, seqs: list[int], consistency: Consistency) -> dict[int, Balance]:
        try:
            shown = await self._answers.fetch(seqs, WITH_VALUES, consistency)
        except ServerError as error:
            if error.code not in ("proof_unavailable", "bad_request"):
                raise
            # An archive reader would also decline each half of the read.
            return {}
        found = {}
        for seq, record in shown.records.items():
            opened = shown.open(record)
            found[seq] = Balance(record, parse_balance(opened[0]) if opened else None)
        return found

    async def _read_versions(
        self, wanted: list[list[Place]], consistency: Consistency
    ) -> list[dict[Place, Record | None]]:
        versions = await self._places.prove(chain.from_iterable(wanted), consistency)
        return [versions] * len(wanted)
