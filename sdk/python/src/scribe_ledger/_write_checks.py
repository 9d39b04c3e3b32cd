"""Verifies the receipts and the rejections of writes."""

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime
from hashlib import sha256
from typing import Any, NamedTuple

from ._add_checks import check_opening, is_add_rejected, resolve_adds
from ._answers import Answers
from ._appended import Appended, AppendedChecks
from ._attached import Attached
from ._balances import Sum, is_uncommitted
from ._consistency import LINEARIZABLE, RECEIPT
from ._credentials import Credentials
from ._encoding import parse_time, to_micros
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    NotFoundError,
    ServerError,
    VerificationError,
    require,
)
from ._inclusion_prover import InclusionProver
from ._key_prover import KeyProver
from ._operations import Operation, RangeCheck, has_condition
from ._own_writes import OwnWrites, Pending
from ._place_prover import Place, PlaceProver
from ._proof_choice import INCLUSION
from ._proofs.answer import Included
from ._proofs.inclusion import check_portable
from ._proofs.record import PUT, Record, compute_leaf
from ._proven_changes import ProvenChanges
from ._reads import Reads
from ._results import Checkpoint, Proven, Receipt
from ._retired import RetiredSignerError
from ._streams import Spool
from ._trust import Trust
from ._trust_trees import link_sizes
from ._wire import parse_uint


class Claim(NamedTuple):
    """The receipt of a single write, as the server sent it."""

    seq: int
    time: datetime
    size: int
    principal: bytes
    leaf: bytes
    proof: str | None
    is_encrypted: bool
    consistency: list[bytes]  # between the requested size and the proof's checkpoint
    proven: Proven | None = None  # set by a writer that has proven the claim

    def appended(self, op: Operation, spool: Spool | None = None) -> Appended:
        return Appended(op, self.seq, self.time, spool, self.is_encrypted)


def parse_claim(fields: dict[str, Any]) -> Claim:
    principal, proof = fields.get("principal", "").encode(), fields.get("proof")
    if len(principal) > 255 or not (proof is None or isinstance(proof, str)):
        raise ValueError("invalid principal or proof")
    seq, time, leaf = fields["seq"], fields["time"], bytes.fromhex(fields["leaf_hash"])
    size, is_encrypted = fields.get("size", 0), fields.get("encrypted") is True
    path = [bytes.fromhex(text) for text in fields.get("consistency", ())]
    return Claim(
        parse_uint(seq), parse_time(time), size, principal, leaf, proof, is_encrypted, path
    )


class WriteChecks:
    def __init__(
        self,
        trust: Trust,
        own: OwnWrites,
        credentials: Credentials,
        inclusions: InclusionProver,
        keys: KeyProver,
        places: PlaceProver,
        answers: Answers,
        reads: Reads,
        appended: AppendedChecks,
        changes: ProvenChanges,
        attach: Callable[[], Attached],
    ) -> None:
        self.own = own
        self.attach = attach  # starts the proofs of one write
        self._trust = trust
        self._credentials = credentials
        self._inclusions = inclusions
        self._keys = keys
        self._places = places
        self.answers = answers
        self._reads = reads
        self._appended = appended
        self._changes = changes

    async def check_receipt(
        self,
        write: Pending,
        op: Operation,
        claim: Claim,
        spool: Spool | None = None,
        attached: Attached | None = None,
    ) -> Receipt:
        """Check that the receipt of a put or delete matches the request and is new.

        Unless the receipt has a proof, the caller must also call `prove_encrypted`.
        """
        appended = claim.appended(op, spool)
        is_same = claim.size == appended.size
        if not appended.is_encrypted:  # The leaf of an encrypted value cannot be predicted.
            is_same &= claim.leaf == appended.compute_leaf(claim.principal)
        require(is_same, "the receipt does not match the request")
        self.check_principal(claim.principal, is_proven=False)
        is_repeated, proven = await self._check_new(write, [op], claim.seq, spool), None
        if claim.proof and attached:
            record, checkpoint = check_portable(claim.proof)
            is_same = (record.leaf, record.seq) == (claim.leaf, claim.seq)
            require(
                is_same and record.principal == claim.principal,
                "the proof in the receipt is of another entry",
            )
            paths = link_sizes(attached.sent.size, checkpoint, claim.consistency)
            try:
                await self._trust.accept(checkpoint, RECEIPT, paths)
            except RetiredSignerError:
                record, checkpoint = await self._inclusions.prove(op.key, claim.seq, LINEARIZABLE)
            await self._appended.check([appended], [record], checkpoint, attached.shown)
            self.check_principal(claim.principal, is_proven=not is_repeated)
            proven = await self.prove_conditions([op], {}, claim.seq, checkpoint, attached)
        self.own.record(write, [op.key], claim.seq)
        self.own.note_time(to_micros(claim.time))
        return Receipt(claim.seq, claim.time, 1, is_repeated, claim.proof, proven)

    async def prove_encrypted(self, writes: Iterable[Appended], shown: Included | None) -> None:
        """Prove the writes that have a subject, because their receipts cannot be recomputed."""
        await self._appended.prove([w for w in writes if shown or w.is_encrypted], shown)

    async def prove_together(self, writes: list[tuple[Operation, Claim]]) -> list[Proven]:
        """Prove the entries and the conditions of independent writes, in few requests."""
        if not writes:
            return []

        records = await self._appended.prove([claim.appended(op) for op, claim in writes], None)
        for (_, claim), record in zip(writes, records, strict=True):
            require(record.leaf == claim.leaf, "the receipt is that of another entry")
        for principal in {record.principal for record in records}:
            self.check_principal(principal, is_proven=False)

        size = max(record.seq for record in records) + 1
        under = self._trust.pin
        if not under or under.size < size:
            under = await self._trust.fetch_current(LINEARIZABLE, size)

        included = INCLUSION.to_proven(under)
        conditional = [(op, Place(claim.seq, op.key)) for op, claim in writes if has_condition(op)]
        if not conditional:
            return [included] * len(writes)

        choice = await self._places.choose(LINEARIZABLE)
        states = await self._places.prove((place for _, place in conditional), LINEARIZABLE)
        for op, place in conditional:
            require(_holds(op, states[place]), "the write was applied although a condition failed")
        return [
            choice.to_proven(under, claim.seq) if has_condition(op) else included
            for op, claim in writes
        ]

    def accept_in_bulk(
        self, ops: list[Operation], keys: list[str], claims: list[Claim], known_size: int
    ) -> bool:
        """A fast path of check_receipt for unconditional puts. If it fails, check each receipt."""
        principal = claims[0].principal
        self.check_principal(principal, is_proven=False)
        micros = {time: to_micros(time) for time in {claim.time for claim in claims}}
        for op, (seq, time, size, _, leaf, _, is_encrypted, *_) in zip(ops, claims, strict=True):
            fields = op.key, op.content_type.encode(), principal, len(op.value)
            computed = compute_leaf(PUT, seq, micros[time], *fields, sha256(op.value).digest())
            is_unpredictable = op.subject or (is_encrypted and op.can_inherit)
            if (computed != leaf and not is_unpredictable) or size != len(op.value):
                return False
        seqs = [claim.seq for claim in claims]
        self.own.note_time(max(micros.values()))
        return self.own.record_if_newest(keys, [op.key for op in ops], seqs, known_size)

    async def check_batch(
        self,
        write: Pending,
        ops: Sequence[Operation],
        receipt: Receipt,
        attached: Attached,
        *,
        prove: bool,
    ) -> Receipt:
        ops, opening = resolve_adds(ops, receipt.balances, write.idempotency_key)
        writes = [op for op in ops if op.kind != "check"]
        first, time = receipt.seq, receipt.time
        is_repeated, is_committed, proven = False, False, None
        if writes:
            is_repeated = await self._check_new(write, ops, first)
        else:
            if first < self.own.size_before(write):
                await self._trust.fetch_current(LINEARIZABLE)  # It may show an accepted loss.
            require(first >= self.own.size_before(write), "the checks saw an earlier state")
        appended = [Appended(op, seq, time) for seq, op in enumerate(writes, first)] if time else []
        if prove:
            records = await self._appended.prove(appended, attached.shown)
            if _has_uncommitted_add(writes, records):
                # This request asked for commitments, so an earlier one has appended the records.
                is_repeated = True
            else:
                is_committed = bool(receipt.balances)
            for principal in {record.principal for record in records}:
                self.check_principal(principal, is_proven=not is_repeated)
            if not (under := self._trust.pin) or under.size < first + len(writes):
                under = await self._trust.fetch_current(LINEARIZABLE, first + len(writes))
            proven = await self.prove_conditions(ops, opening, first, under, attached)
            for op in ops:
                if isinstance(op, RangeCheck):
                    proven = await self._prove_range_check(op, first, proven)
        else:
            await self.prove_encrypted(appended, attached.shown)
        if time:
            self.own.record(write, [op.key for op in writes], first)
            self.own.note_time(to_micros(time))
        return Receipt(
            first, time, receipt.count, is_repeated, None, proven, receipt.balances, is_committed
        )

    async def is_justified(
        self, rejection: ServerError, ops: Sequence[Operation], since: int | None
    ) -> bool:
        """Report whether a key's proven state explains a rejection, if that is about a key.

        With since, any state that the key had from that ledger size on suffices.
        """
        if not is_about_key(rejection):
            return True
        index = rejection.op_index or 0
        require(0 <= index < len(ops), "the rejection names no operation of the request")
        op = ops[index]
        if isinstance(rejection, AddRejectedError):
            return await self._is_add_justified(rejection, ops[: index + 1], since)
        if isinstance(op, RangeCheck):
            return await self._is_range_changed(op, rejection.seq)
        state = (await self._keys.prove_version(op.key, None, LINEARIZABLE)).record
        while not _is_rejected(op, rejection, state):
            if since is None or state is None or state.seq < since:
                return False
            state = await self._prove_state(op.key, state.seq)
        rejection.seq = state.seq if state else None
        return True

    async def _is_add_justified(
        self, rejection: AddRejectedError, ops: Sequence[Operation], since: int | None
    ) -> bool:
        """A busy key has too many versions to search, so the rejection selects the state."""
        if ops[-1].kind != "add":
            return False
        if since is None or rejection.code == "add_to_subject":  # It names no version.
            state = (await self._keys.prove_version(ops[-1].key, None, LINEARIZABLE)).record
        else:
            size = since if rejection.seq is None else max(since, rejection.seq + 1)
            await self._trust.fetch_current(LINEARIZABLE)
            state = await self._prove_state(ops[-1].key, size)
        rejection.seq = state.seq if state else None
        return await is_add_rejected(self._keys, self._reads, rejection, ops, state)

    def check_principal(self, name: bytes, *, is_proven: bool) -> None:
        """Only a secret fixes the principal, and a new one may belong to another access key."""
        if self._credentials.has_secret and not self._credentials.has_rotated_secret:
            self.own.check_principal(name, is_proven=is_proven)

    async def _check_new(
        self, write: Pending, ops: Sequence[Operation], first: int, spool: Spool | None = None
    ) -> bool:
        for op in ops:
            require(op.if_seq is None or op.if_seq < first, "the receipt precedes its condition")
        is_known = first < self.own.size_before(write)
        if is_known and write.may_repeat and not self.own.has_receipt(first):
            await self._prove_repeated(next(op for op in ops if op.kind != "check"), first, spool)
            # A failover voids receipts.
            write = write._replace(known_size=min(write.known_size, self.own.known_size))
        try:
            return self.own.check_new(write, first)
        except VerificationError:
            # A failover or a restore may have reassigned the seq, which the checkpoint then shows.
            origins, pinned = self.own.origins, self._trust.size
            pin = await self._trust.fetch_current(LINEARIZABLE)
            has_accepted_loss = write.era != self._trust.era
            if has_accepted_loss:
                return self.own.check_new(write, first)
            if first < pinned or pin.origin in origins:
                raise
        return False

    async def _prove_repeated(self, op: Operation, seq: int, spool: Spool | None) -> None:
        """Prove that an earlier entry is the requested one. Ciphertext cannot be predicted."""
        record, _ = await self._inclusions.prove(op.key, seq, LINEARIZABLE)
        appended = Appended(op, seq, record.time, spool)
        is_encrypted_put = record.envelope and op.kind == "put"
        is_same = is_encrypted_put or appended.is_stored_in(record)
        require(is_same, "the repeated entry does not match the request")

    async def prove_conditions(
        self,
        ops: Sequence[Operation],
        opening: dict[bytes, int],
        first: int,
        under: Checkpoint,
        attached: Attached,
    ) -> Proven:
        """A record does not contain its condition or amount, so a proxy could alter them."""
        conditional = [op for op in ops if has_condition(op)]
        keys = list(dict.fromkeys([op.key for op in conditional] + list(opening)))
        if not keys:
            return INCLUSION.to_proven(under)
        versions, proven = await attached.prove_before(keys, first, under)
        states = dict(zip(keys, versions, strict=True))
        for op in conditional:
            require(_holds(op, states[op.key]), "the write was applied although a condition failed")
        await check_opening(self._reads, opening, states)
        return proven

    async def _prove_range_check(self, check: RangeCheck, first: int, proven: Proven) -> Proven:
        """Prove that a range check held before the entry first, and add that to proven."""
        under = proven.checkpoint
        is_signed = await self._changes.prove_unchanged(check.keys, check.size, first, under)
        return Proven("current", under, first, proven.signed or is_signed)

    async def _prove_state(self, key: bytes, size: int) -> Record | None:
        if size == 0:
            return None
        return (await self._keys.prove_version(key, size - 1, LINEARIZABLE)).record

    async def _is_range_changed(self, check: RangeCheck, seq: int | None) -> bool:
        if seq is None or seq < check.size:
            return False
        record = (await self.answers.fetch([seq])).records.get(seq)
        return bool(record and record.is_client and record.key in check.keys)


def is_about_key(rejection: object) -> bool:
    """Report whether a rejection is a statement about a key, which must be proven like a read."""
    return isinstance(rejection, AddRejectedError | ConditionFailedError | NotFoundError)


def _has_uncommitted_add(writes: list[Operation], records: list[Record]) -> bool:
    for op, record in zip(writes, records, strict=True):
        if isinstance(op, Sum) and is_uncommitted(record.content_type):
            return True
    return False


def _holds(op: Operation, state: Record | None) -> bool:
    """Report whether the condition of op holds if state is the newest version of its key."""
    live_seq = state.seq if state and state.op == PUT else None
    if op.if_exists:
        return live_seq is not None
    return live_seq is None if op.if_absent else op.if_seq in (None, live_seq)


def _is_rejected(op: Operation, rejection: ServerError, state: Record | None) -> bool:
    if isinstance(rejection, ConditionFailedError):
        return not _holds(op, state)
    return op.kind == "delete" and not (state and state.op == PUT)
