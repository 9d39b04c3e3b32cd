"""Verifies the balances and the rejections of adds against proven records."""

from collections.abc import Mapping, Sequence
from hashlib import sha256

from ._balances import (
    MAX_BALANCE_BYTES,
    Sum,
    balance_after,
    encode_request,
    find_violation,
    parse_balance,
)
from ._consistency import LINEARIZABLE
from ._errors import AddRejectedError, VerificationError, require
from ._key_prover import KeyProver
from ._operations import INT128, Add, Operation
from ._proofs.record import PUT, Record
from ._reads import Reads
from ._results import Entry

_WRONG_SUM = "a balance is not the preceding version plus the amount"


def resolve_adds(
    ops: Sequence[Operation], balances: Sequence[int], idempotency_key: str
) -> tuple[list[Operation], dict[bytes, int]]:
    """Check a receipt's balances against their bounds and the earlier operations of the batch.

    Return the batch with puts in place of adds, and the balances that keys must have had before.
    """
    resolved, opening, claimed = [], {}, iter(balances)
    last: dict[bytes, Operation] = {}
    index, count = 0, sum(op.kind != "check" for op in ops)
    for op in ops:
        if isinstance(op, Add):
            before = next(claimed) - op.amount
            require(not find_violation(op, before), "a balance is outside its bounds")
            if op.key in last:
                require(balance_after(last[op.key]) == before, _WRONG_SUM)
            else:
                opening[op.key] = before
            op = Sum(op, before + op.amount, encode_request(op, index, count, idempotency_key))
        if op.kind != "check":
            last[op.key] = op
            index += 1
        resolved.append(op)
    return resolved, opening


async def check_opening(
    reads: Reads, opening: Mapping[bytes, int], states: Mapping[bytes, Record | None]
) -> None:
    """Check that the versions before a batch have the balances that its receipt implies."""
    for key, balance in opening.items():
        require(await read_balance(reads, states[key], balance) == balance, _WRONG_SUM)


async def is_add_rejected(
    keys: KeyProver,
    reads: Reads,
    rejection: AddRejectedError,
    ops: Sequence[Operation],
    state: Record | None,
) -> bool:
    """Report whether the last of ops gets the rejection if state is its key's newest version."""
    *earlier, add = ops
    if not isinstance(add, Add):
        return False
    writes = [op for op in earlier if op.key == add.key and op.kind != "check"]
    if rejection.code == "add_to_subject":
        return rejection.balance is None and await _has_subject(keys, writes, state)
    base, amount = _sum_adds(writes)
    likely = (rejection.balance or 0) - amount
    start = balance_after(base) if base else await read_balance(reads, state, likely)
    before = None if start is None else start + amount
    reported = before if before is not None and before in INT128 else None
    return (rejection.code, rejection.balance) == (find_violation(add, before), reported)


def _sum_adds(writes: Sequence[Operation]) -> tuple[Operation | None, int]:
    """Return the last put or delete among the writes of one key, and the amount added since."""
    amount = 0
    for op in reversed(writes):
        if not isinstance(op, Add):
            return op, amount
        amount += op.amount
    return None, amount


async def _has_subject(keys: KeyProver, writes: list[Operation], state: Record | None) -> bool:
    for op in reversed(writes):
        if op.subject or op.no_subject:
            return bool(op.subject)
    while state and state.op != PUT and state.seq:  # A deleted key keeps its subject.
        state = (await keys.prove_version(state.key, state.seq - 1, LINEARIZABLE)).record
    return bool(state and state.envelope)


async def read_balance(reads: Reads, state: Record | None, likely: int) -> int | None:
    """Return the integer in a version, or None. The likely one needs no request."""
    if not state or state.op != PUT:
        return 0
    if state.envelope or state.size > MAX_BALANCE_BYTES:
        return None
    if state.digest == sha256(b"%d" % likely).digest():
        return likely
    read = await reads.fetch_value(state.key, state.seq, None, LINEARIZABLE)
    if not isinstance(read, Entry) or read.value is None:
        raise VerificationError(f"the server withholds the value of entry {state.seq}")
    state.check_value(read.value)
    return parse_balance(read.value)
