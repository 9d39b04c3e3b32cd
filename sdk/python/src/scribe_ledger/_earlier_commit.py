"""Proves the entries that an earlier call has appended under a transaction's idempotency key."""

from collections.abc import Sequence
from dataclasses import replace
from hashlib import sha256

from ._add_checks import resolve_adds
from ._appended import Appended
from ._balances import Sum
from ._errors import VerificationError, require
from ._operations import BALANCE_TYPE, COMMITTED_PREFIX, Operation
from ._proof_choice import INCLUSION
from ._proofs.answer import MAX_INCLUDED
from ._proofs.record import Record
from ._results import Receipt
from ._write_checks import WriteChecks


async def prove_earlier_commit(
    checks: WriteChecks, receipt: Receipt, ops: Sequence[Operation], key: str
) -> Receipt:
    """Prove the entries and balances of a receipt that a lookup of the key has returned.

    ops is the batch of the transaction's function in the state before those entries. The receipt
    is committed if the entries commit to its adds. The earlier call may have had another function,
    so other operations are not an error.
    """
    require(0 < receipt.count <= MAX_INCLUDED, "a transaction cannot have that many entries")
    seqs = list(range(receipt.seq, receipt.seq + receipt.count))
    shown = await checks.answers.fetch(seqs)
    require(set(seqs) <= shown.records.keys(), "the ledger lacks an entry of the receipt")
    records = [shown.records[seq] for seq in seqs]
    for record in records:
        require(record.time == receipt.time, "an entry does not belong to the transaction")
        checks.check_principal(record.principal, is_proven=False)
    # A put can copy a balance, so the receipt may list only some of these.
    digests = (r.digest for r in records if r.content_type.startswith(BALANCE_TYPE.encode()))
    is_stored = all(sha256(b"%d" % balance).digest() in digests for balance in receipt.balances)
    require(is_stored, "a balance is not that of its entry")

    opening = _match_adds(receipt, records, ops, key)
    if not opening:
        return replace(receipt, proven=INCLUSION.to_proven(shown.checkpoint))
    under = shown.checkpoint
    proven = await checks.prove_conditions([], opening, receipt.seq, under, checks.attach())
    return replace(receipt, proven=proven, committed=True)


def _match_adds(
    receipt: Receipt, records: list[Record], ops: Sequence[Operation], key: str
) -> dict[bytes, int] | None:
    """Return the opening balances, if the records commit to exactly the adds among ops."""
    writes = [op for op in ops if op.kind != "check"]
    adds = sum(op.kind == "add" for op in writes)
    if (len(writes), adds) != (len(records), len(receipt.balances)):
        return None
    try:
        writes, opening = resolve_adds(writes, receipt.balances, key)
    except VerificationError:
        return None
    for op, record in zip(writes, records, strict=True):
        is_committed = record.content_type.startswith(COMMITTED_PREFIX.encode())
        if is_committed != isinstance(op, Sum):
            return None
        if is_committed and not Appended(op, record.seq, record.time).is_stored_in(record):
            return None
    return opening
