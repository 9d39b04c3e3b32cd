"""Serializable transactions: see docs/guides/transactions.md."""

import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterable
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any

from ._consistency import LINEARIZABLE
from ._encoding import Key, KeyRange, Value, decode_key, encode_key, encode_keys
from ._errors import (
    AddRejectedError,
    ConditionFailedError,
    ConflictError,
    OutcomeUnknownError,
    ProtocolError,
    ScribeError,
    ServerError,
    is_mismatch,
    outcome_unknown,
)
from ._operations import (
    INT128,
    NO_JSON,
    Add,
    Check,
    Delete,
    Operation,
    Put,
    RangeCheck,
    drop_commitment,
)
from ._reads import Entries, Listing, Reads, Snapshot, take
from ._results import Entry, TransactionResult, check_readable
from ._transport import backoff
lazy from ._balances import Sum, balance_after, find_violation, parse_balance
lazy from ._calls import Call
lazy from ._earlier_commit import prove_earlier_commit
lazy from ._terms import Terms, parse_account_terms
lazy from ._writes import Writes

_CONFLICTS = "precondition_failed", "key_not_found", "history_changed", "value_erased"


class AsyncTransaction:
    """One attempt of a transaction. It reads one state of the ledger, and buffers its writes.

    Reads see the buffered writes, whose seq is -1. Once a read has failed, the transaction fails,
    even if its function ignores the error. A transaction is for one thread or task at a time.
    """

    def __init__(self, reads: Reads, snapshot: Snapshot | None = None) -> None:
        self._source = reads
        self._snapshot = snapshot
        self._failure: Exception | None = None
        self._reads: dict[bytes, Entry | None] = {}
        self._ranges: list[RangeCheck] = []
        self._writes: dict[bytes, list[Operation]] = {}  # at most one put or delete, and then adds
        self._adds: list[Add] = []  # in the order of the calls
        self._replaced: list[list[Operation]] = []  # Other writes may rely on their bounds.
        self._subjects: dict[bytes, tuple[str | None, bool]] = {}  # of the last put of each key

    async def get(self, key: Key) -> Entry | None:
        """Read a key. The commit checks that it has the same version, or is still absent.

        An ErasedError does not fail the transaction.
        """
        [entry] = await self.get_many([key])
        check_readable(entry)
        return entry

    async def get_many(self, keys: Iterable[Key]) -> list[Entry | None]:
        """Read several keys, like `get`. An erased version is returned with `erased` set."""
        wanted = encode_keys(keys)
        await self._read([key for key in wanted if _needs_read(self._writes.get(key, []))])
        with self._guard():
            return [_apply(self._writes.get(key, []), self._reads.get(key)) for key in wanted]

    def range(
        self,
        prefix: Key = "",
        *,
        start: Key = "",
        end: Key = "",
        reverse: bool = False,
        limit: int | None = None,
    ) -> AsyncGenerator[Entry]:
        """List live keys. The commit checks that nothing changed in the part that was read."""
        listing = Listing(limit=limit)
        return take(self._list(KeyRange.of(prefix, start, end), listing, reverse), limit)

    def put(
        self,
        key: Key,
        value: Value | None = None,
        *,
        json: Any = NO_JSON,
        content_type: str | None = None,
        subject: str | None = None,
        no_subject: bool = False,
    ) -> None:
        """Buffer a value. The last write of a key wins, but inherits an earlier put's subject."""
        with self._guard():
            if subject is None and not no_subject:
                subject, no_subject = self._subjects.get(encode_key(key), (None, False))
            op = Put(
                key,
                value,
                json=json,
                content_type=content_type,
                subject=subject,
                no_subject=no_subject,
            )
            self._subjects[op.key] = subject, no_subject
            self._overwrite(op)

    def add(
        self,
        key: Key,
        amount: int,
        *,
        min: int | None = None,
        max: int | None = None,
        if_exists: bool = False,
    ) -> None:
        """Buffer an `Add`. It reads nothing, so it conflicts only if the key is also read.

        The commit checks the bounds, and its receipt has the balances in the order of the calls.
        A later put or delete of the key replaces the add, whose bounds must hold at the snapshot.
        With `if_exists`, an absent key ends the transaction with ConditionFailedError.
        """
        with self._guard():
            op = Add(key, amount, min=min, max=max, if_exists=if_exists)
            writes = self._writes.setdefault(op.key, [])
            if writes and writes[-1].kind != "delete":  # That write leaves a live version.
                op.if_exists = False
            writes.append(op)
            self._adds.append(op)

    def delete(self, key: Key) -> None:
        """Buffer a delete. If the key has no live version, nothing is appended for it."""
        with self._guard():
            self._overwrite(Delete(key))

    def _has_only_verdict(self) -> bool:
        """Report whether all reads have succeeded, so that an error is the function's decision."""
        return isinstance(self._failure, AddRejectedError | ConditionFailedError | None)

    def _overwrite(self, op: Operation) -> None:
        if (writes := self._writes.get(op.key)) and writes[-1].kind == "add":
            self._replaced.append(writes)
        self._writes[op.key] = [op]

    @contextmanager
    def _guard(self) -> Generator[None]:
        if self._failure:
            raise self._failure
        try:
            yield
        except ScribeError as error:
            self._failure = error
            raise

    async def _read(self, keys: list[bytes]) -> Snapshot:
        with self._guard():
            unread = [key for key in dict.fromkeys(keys) if key not in self._reads]
            entries, snapshot = await self._source.get_many(
                unread, None, LINEARIZABLE, self._snapshot
            )
            if not snapshot.position and not self._snapshot:
                raise ProtocolError("the server reports no position for a transaction's reads")
        if self._snapshot not in (None, snapshot):  # A concurrent read has selected the state.
            return await self._read(keys)
        self._snapshot = snapshot
        self._reads.update(zip(unread, entries, strict=True))
        return snapshot

    async def _list(self, keys: KeyRange, listing: Listing, reverse: bool) -> Entries:
        if keys.is_empty:
            return
        size, position = await self._read([])
        check = RangeCheck(keys, size)
        self._ranges.append(check)
        # The buffered writes that are still to be merged, with the next one at the end.
        own = sorted(self._writes.items(), reverse=not reverse)
        own = [(key, writes.copy()) for key, writes in own if key in keys]
        stored = self._source.range(
            keys, size - 1, listing, LINEARIZABLE, reverse=reverse, position=position
        )
        head: Entry | None = None
        while True:
            with self._guard():
                head = head or (await anext(stored, None) if size else None)
            if own and (not head or _is_at_or_before(own[-1][0], head.key_bytes, reverse)):
                key, writes = own.pop()
                base, head = (head, None) if head and head.key_bytes == key else (None, head)
                with self._guard():
                    entry = _apply(writes, base)
            elif head:
                key, entry, head = head.key_bytes, head, None
            else:
                check.keys = keys
                return
            check.keys = KeyRange(key, keys.end) if reverse else KeyRange(keys.start, key + b"\x00")
            if entry:
                yield entry

    async def _build_batch(self) -> list[Operation]:
        """Return the writes, and a condition or check for everything that was read."""
        ops = {key: writes[0] for key, writes in self._writes.items() if writes[0].kind != "add"}
        # A batch can delete only live keys.
        needed = [key for key, op in ops.items() if op.kind == "delete"]
        needed += [writes[0].key for writes in self._replaced if _needs_read(writes)]
        required = [add for add in self._adds if add.if_exists]
        needed += [add.key for add in required if any(add.key in r.keys for r in self._ranges)]
        if needed or self._failure:
            await self._read(needed)
        for writes in self._replaced:
            _sum_balance(writes, self._reads.get(writes[0].key))
        replaced = {op for writes in self._replaced for op in writes}
        adds = [add for add in self._adds if add not in replaced]
        for add in adds:
            if add.if_exists and add.key in self._reads:  # The condition of the read replaces it.
                _check_exists(self._writes[add.key], self._reads[add.key])
                add.if_exists = False
        ops = {key: op for key, op in ops.items() if op.kind == "put" or self._reads[key]}
        if not ops and not adds:
            return []
        for key, entry in self._reads.items():
            op = ops.setdefault(key, Check(key, if_absent=True))
            op.if_seq, op.if_absent = entry.seq if entry else None, entry is None
        return [*(ops[key] for key in sorted(ops)), *adds, *self._ranges]


async def transact[T](
    reads: Reads,
    writes: Writes,
    function: Callable[[AsyncTransaction], Awaitable[T]],
    idempotency_key: str | None,
    attempts: int,
    prove: bool,
) -> TransactionResult[T]:
    """Run the attempts of a transaction as one call, with one idempotency key."""
    call = writes.begin_call(idempotency_key)
    call.is_transaction = True
    with writes.calls.keep_unknown(call, Exception):
        await writes.resolve_key(call)
        return await _run_attempts(reads, writes, function, call, attempts, prove)


async def _run_attempts[T](
    reads: Reads,
    writes: Writes,
    function: Callable[[AsyncTransaction], Awaitable[T]],
    call: Call,
    attempts: int,
    prove: bool,
) -> TransactionResult[T]:
    async def find_earlier_commit() -> TransactionResult[T] | None:
        receipt = await writes.find_outcome(call.key)
        if receipt and prove and writes.checks:
            with _keeping_unknown(call.key):
                ops = await _rerun(reads, function, receipt.seq)
                receipt = await prove_earlier_commit(writes.checks, receipt, ops, call.key)
        return TransactionResult(None, receipt, repeated=True) if receipt else None

    if not call.is_new_key and (earlier := await find_earlier_commit()):
        return earlier
    conflict, began = None, 0.0
    for attempt in range(attempts):
        if attempt:
            # A wait that is shorter than a few attempts would only lead to the next conflict.
            least = max(0.002, 4 * (time.monotonic() - began))
            await writes.transport.io.sleep(backoff(attempt - 1, least, 0.5))
        tx, began = AsyncTransaction(reads), time.monotonic()
        # A function that writes nothing may have seen the effect of a concurrent call with the
        # same key. Its verdict, such as "insufficient funds", would hide that the call was applied.
        may_be_applied = not call.is_new_key or attempt > 0
        try:
            value = await function(tx)
            ops = await tx._build_batch()
        except Exception:
            if isinstance(tx._failure, ServerError) and tx._failure.code == "history_changed":
                conflict = tx._failure
                continue
            if (
                may_be_applied
                and tx._has_only_verdict()
                and (earlier := await find_earlier_commit())
            ):
                return earlier
            raise
        finally:
            tx._failure = RuntimeError("the transaction has ended")
        if not ops:
            earlier = await find_earlier_commit() if may_be_applied else None
            return earlier or TransactionResult(value, None)
        try:
            position = tx._snapshot.position if tx._snapshot else None
            receipt = await writes.batch(ops, call, prove=prove, position=position)
        except ServerError as error:
            if is_mismatch(error):
                # The other request may be an earlier run of this transaction, with other writes.
                with _keeping_unknown(call.key):
                    earlier = await find_earlier_commit()
                if earlier:
                    return earlier
            if not _is_conflict(error, ops):
                raise
            conflict = error
        else:
            return TransactionResult(None if receipt.repeated else value, receipt, receipt.repeated)
    message = f"the transaction conflicted with other writes in all {attempts} attempts"
    raise ConflictError(message) from conflict


@contextmanager
def _keeping_unknown(idempotency_key: str) -> Generator[None]:
    """Convert the error of a block to OutcomeUnknownError."""
    try:
        yield
    except OutcomeUnknownError:
        raise
    except ScribeError as error:
        raise outcome_unknown(error, idempotency_key) from error


async def _rerun[T](
    reads: Reads, function: Callable[[AsyncTransaction], Awaitable[T]], size: int
) -> list[Operation]:
    """Return the batch of a function that reads the first size entries. It is empty if that fails.

    Transactions are serializable, so one that has committed at that size has read the same values.
    """
    tx = AsyncTransaction(reads, Snapshot(size))
    try:
        await function(tx)
        return await tx._build_batch()
    except Exception:
        if not tx._has_only_verdict():
            raise
        return []
    finally:
        tx._failure = RuntimeError("the transaction has ended")


def _is_conflict(error: ServerError, ops: list[Operation]) -> bool:
    """Report whether a commit was rejected because something that it had read has changed."""
    index = error.op_index or 0
    if error.code == "precondition_failed" and 0 <= index < len(ops):
        return not ops[index].if_exists
    return error.code in _CONFLICTS


def _is_at_or_before(a: bytes, b: bytes, reverse: bool) -> bool:
    return a >= b if reverse else a <= b


def _needs_read(writes: list[Operation]) -> bool:
    """Report whether the result of a key's buffered writes depends on its stored version."""
    return not writes or writes[0].kind == "add"


def _check_exists(writes: list[Operation], stored: Entry | None) -> None:
    """Raise the ledger's error if a buffered add requires a live version, but finds none."""
    if any(op.if_exists for op in writes) and (writes[0].kind == "delete" or not stored):
        key = decode_key(writes[0].key)
        error = ConditionFailedError(f"412 precondition_failed: {key!r:.200} does not exist")
        error.status, error.code = 412, "precondition_failed"
        raise error


def _sum_balance(writes: list[Operation], stored: Entry | None) -> int:
    """Return the result of a key's buffered adds, or raise the ledger's error for them."""
    _check_exists(writes, stored)
    if _needs_read(writes):
        balance = parse_balance(stored.value or b"") if stored else 0
        subject = stored.subject_id if stored else None
    else:
        balance, subject = balance_after(writes[0]), writes[0].subject
    if subject or balance is None:
        raise _add_rejected(writes[0], "add_to_subject" if subject else "not_an_integer", None)
    for add in (op for op in writes if isinstance(op, Add)):
        if code := find_violation(add, balance):
            raise _add_rejected(add, code, balance if balance in INT128 else None)
        balance += add.amount
    return balance


def _add_rejected(op: Operation, code: str, balance: int | None) -> AddRejectedError:
    key = decode_key(op.key)
    error = AddRejectedError(f"409 {code}: an add to {key!r:.200} fails in this transaction")
    error.status, error.code, error.key, error.balance = 409, code, key, balance
    return error


def _apply(writes: list[Operation], stored: Entry | None) -> Entry | None:
    """Return the version that the buffered writes of a key leave."""
    if not writes:
        return stored
    if (op := writes[-1]).kind == "delete":
        return None
    if op.kind == "add":
        op = Sum(op, _sum_balance(writes, stored))
        has_only_adds = all(write.kind == "add" for write in writes)
        if stored and has_only_adds and parse_account_terms(stored) != Terms():
            op.content_type = drop_commitment(stored.content_type)
    now = datetime.now(UTC)
    return Entry(
        decode_key(op.key),
        -1,
        now,
        op.value,
        len(op.value),
        content_type=op.content_type,
        subject=op.subject,
    )
