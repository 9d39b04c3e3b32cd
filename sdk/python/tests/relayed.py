"""Serves the driver's op "relayed", for the search with a dishonest relay.

internal/test/dishonest/call.go defines a call and its result, and goclient.go has the same mapping
for the Go client.
"""

import asyncio
import io
import json
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, closing, suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import scribe_ledger as scribe
from driver_support import Fields, result_of
from scribe_ledger._cursor import INVALID as INVALID_CURSOR

# The methods of the client that each op calls.
COVERED_METHODS = {
    "get": ["get"],
    "get_stream": ["get_stream"],
    "get_many": ["get_many"],
    "history": ["history"],
    "range": ["range"],
    "query": ["query"],
    "entries": ["entries"],
    "watch": ["watch"],
    "watch_batches": ["watch_batches"],
    "statement": ["statement"],
    "evidence": ["evidence"],
    "put": ["put"],
    "put_stream": ["put_stream"],
    "delete": ["delete"],
    "change_terms": ["limit_account", "freeze_account", "unfreeze_account"],
    "add": ["add"],
    "batch": ["batch"],
    "transact": ["transact"],
    "pay": ["transfer", "transfer_many"],
    "reserve": ["reserve"],
    "capture": ["capture"],
    "void": ["void"],
    "erase": ["erase"],
    "audited": ["audited"],
    "subject_records": ["subject_records"],
    "erasure_receipt": ["erasure_receipt"],
    "bulk_write": ["writer"],
}

_TIMES = "as_of_time", "from_time", "to_time"
_RENAMED = {"from": "from_seq", "as_of_time": "as_of"}
_AS_OF = "as_of", "as_of_time"
_PERIOD = "from_time", "to_time"
_PAGING = "after", "keys_only", "limit", "page_size"
_WATCH = "prefix", "from", "after", "keys_only", "limit"
_OPERATIONS = {"put": scribe.Put, "add": scribe.Add, "delete": scribe.Delete, "check": scribe.Check}
_REJECTIONS = scribe.ConditionFailedError, scribe.AddRejectedError, scribe.NotFoundError
_HOLD_SECONDS = 3600


def shift_clocks(file: Path) -> None:
    """Add the offsets in a file to the clocks, so that the search can simulate a suspension."""

    def shift(function: str, clock: str) -> None:
        real = getattr(time, function)
        setattr(time, function, lambda *args: real(*args) + json.loads(file.read_bytes())[clock])

    shift("time", "wall")
    shift("monotonic", "monotonic")
    shift("clock_gettime", "monotonic")


class RelayedCall:
    """One call of a blocking or an asyncio client."""

    def __init__(self, client: Any, call: Fields) -> None:
        self._client = client
        times = {name: datetime.fromisoformat(call[name]) for name in _TIMES if name in call}
        self._call: Fields = call | times
        self._items: list[Fields] = []
        self._result: Fields = {"items": self._items}

    async def run(self) -> Fields:
        """Return the result. An exception that is not the package's own propagates."""
        op = self._call["op"]
        try:
            await getattr(self, f"_{op}")()
        except scribe.ScribeError as error:
            self._result |= _to_failure(error)
            # The rejection of a transaction is about its reads.
            is_write = "writes" in self._call and op != "transact"
            if is_write and isinstance(error, _REJECTIONS):
                self._result["error"] = "rejected"
            elif isinstance(error, scribe.ErasedError):
                self._result["error"] = "erased"
        except ValueError as error:
            if str(error) != INVALID_CURSOR:
                raise
            self._result |= _to_failure(error)
        return self._result

    def _select(self, *names: str) -> Fields:
        """Return the named fields that the call has, as keyword arguments."""
        return {_RENAMED.get(name, name): self._call[name] for name in names if name in self._call}

    def _add_values(self, entries: list[scribe.Entry | None]) -> None:
        for entry in filter(None, entries):
            if entry.key_missing:
                raise scribe.ServerError("the server lacks the key of a value")
            self._items.append(_to_item(entry))

    def _add_listed(self, entry: scribe.Entry) -> None:
        self._items.append(_to_item(entry) | {"cursor": entry.cursor})

    def _add_fed(self, entry: scribe.Entry, event: int = 0) -> None:
        self._items.append(_to_item(entry) | {"cursor": entry.position, "event": event})

    async def _get(self) -> None:
        entry = await result_of(self._client.get(**self._select("key", "stale", *_AS_OF)))
        self._add_values([entry])

    async def _get_stream(self) -> None:
        stream = await result_of(self._client.get_stream(**self._select("key", "stale", *_AS_OF)))
        if stream:
            with stream:
                self._items.append(_to_item(stream.entry) | {"value": stream.read().decode()})

    async def _get_many(self) -> None:
        read = self._client.get_many(**self._select("keys", "stale", *_AS_OF))
        self._add_values(await result_of(read))

    async def _history(self) -> None:
        arguments = self._select("key", "as_of", "reverse", *_PERIOD, *_PAGING)
        await _visit(self._client.history(**arguments), self._add_listed)

    async def _range(self) -> None:
        arguments = self._select("prefix", "reverse", "stale", *_AS_OF, *_PAGING)
        await _visit(self._client.range(**arguments), self._add_listed)

    async def _query(self) -> None:
        arguments = self._select("index", "history", "reverse", "stale", *_AS_OF, *_PAGING)
        eq = self._call.get("eq", "")
        results = self._client.query(eq=eq, on_coverage=self._set_coverage, **arguments)
        await _visit(results, self._add_listed)

    def _set_coverage(self, coverage: scribe.IndexCoverage) -> None:
        self._result["coverage"] = {"uncovered": coverage.uncovered, "exact": coverage.exact}

    async def _entries(self) -> None:
        entries = self._client.entries(**self._select("prefix", "from", *_PAGING))
        await _visit(entries, self._add_fed)

    async def _watch(self) -> None:
        if "limit" in self._call:
            await _visit(self._client.watch(**self._select(*_WATCH)), self._add_fed)

    async def _watch_batches(self) -> None:
        def add_event(entries: list[scribe.Entry]) -> None:
            event = self._items[-1]["event"] + 1 if self._items else 0
            for entry in entries:
                self._add_fed(entry, event)

        if "limit" in self._call:
            await _visit(self._client.watch_batches(**self._select(*_WATCH)), add_event)

    async def _statement(self) -> None:
        def add_line(line: scribe.StatementLine) -> None:
            details = {"amount": line.amount, "transfer": line.transfer_key}
            self._items.append(_to_item(line.entry) | details)

        arguments = self._select("key", "limit", *_PERIOD)
        if "as_of" in self._call:
            arguments["before"] = self._call["as_of"] + 1
        await _visit(self._client.statement(**arguments), add_line)

    async def _evidence(self) -> None:
        arguments = self._select("prefix", "index", "eq", "history")
        as_of_time = self._call.get("as_of_time")
        file = await result_of(
            self._client.evidence(
                as_of_time=as_of_time, partial_prefix=True, allow_incomplete=True, **arguments
            )
        )
        self._result["checkpoint"] = file.checkpoint.size
        if isinstance(file.claim, scribe.IndexClaim):
            self._result["as_of"] = file.claim.size
            self._set_coverage(file.claim.coverage)
        else:
            self._result["end"] = (file.claim.as_of_time + timedelta(microseconds=1)).isoformat()
        self._items.extend(_to_item(entry) for entry in file.records)

    async def _write(self, method: Callable[..., Any], arguments: Fields) -> None:
        options = self._select("prove", "idempotency_key")
        self._set_receipt(await result_of(method(**arguments, **options)))

    def _set_receipt(self, receipt: scribe.Receipt) -> None:
        self._result |= _to_claim(receipt.proven)
        self._result |= {"seq": receipt.seq, "repeated": receipt.repeated}
        self._result["balances"] = receipt.balances

    async def _put(self) -> None:
        await self._write(self._client.put, _to_arguments(self._call["writes"][0]))

    async def _put_stream(self) -> None:
        arguments = _to_arguments(self._call["writes"][0])
        arguments["source"] = io.BytesIO(arguments.pop("value").encode())
        await self._write(self._client.put_stream, arguments)

    async def _delete(self) -> None:
        await self._write(self._client.delete, _to_arguments(self._call["writes"][0]))

    async def _add(self) -> None:
        await self._write(self._client.add, _to_arguments(self._call["writes"][0]))

    async def _batch(self) -> None:
        ops = [_OPERATIONS[write["op"]](**_to_arguments(write)) for write in self._call["writes"]]
        await self._write(self._client.batch, {"ops": ops})

    async def _transact(self) -> None:
        """Read each key by itself, so that the relay can answer them from different states."""
        keys, write = self._call["keys"], self._call["writes"][0]

        def blocking(tx: scribe.Transaction) -> None:
            self._items.clear()
            for key in keys:
                self._add_values(tx.get_many([key]))
            tx.put(write["key"], write.get("value", ""), no_subject=True)

        async def suspending(tx: scribe.AsyncTransaction) -> None:
            self._items.clear()
            for key in keys:
                self._add_values(await tx.get_many([key]))
            tx.put(write["key"], write.get("value", ""), no_subject=True)

        function = suspending if isinstance(self._client, scribe.AsyncClient) else blocking
        done = self._client.transact(function, attempts=10, **self._select("prove"))
        self._set_receipt((await result_of(done)).receipt)

    async def _pay(self) -> None:
        transfers = [_to_transfer(transfer) for transfer in self._call["transfers"]]
        if len(transfers) > 1:
            results = await result_of(self._client.transfer_many(transfers))
        else:
            try:
                results = [
                    await result_of(self._client.transfer(transfers[0].key, transfers[0].adds))
                ]
            except scribe.ScribeError as error:
                results = [scribe.TransferResult("unknown", error=error)]
        self._result["outcomes"] = [_to_outcome(result) for result in results]

    async def _reserve(self) -> None:
        await self._hold(lambda key, adds: self._client.reserve(key, adds[0], _HOLD_SECONDS))

    async def _capture(self) -> None:
        await self._hold(self._client.capture)

    async def _void(self) -> None:
        await self._hold(lambda key, _: self._client.void(key))

    async def _hold(self, submit: Callable[[str, list[scribe.Add]], Any]) -> None:
        [given] = self._call["transfers"]
        adds = [scribe.Add(**_to_arguments(add)) for add in given["adds"] or []]
        try:
            outcome = _to_outcome(await result_of(submit(given["key"], adds)))
        except scribe.ScribeError as error:
            outcome = {"outcome": "unknown"} | _to_hold_failure(error)
        self._result["outcomes"] = [outcome]

    async def _change_terms(self) -> None:
        key, change = self._call["key"], self._call["terms"]
        if "state" not in change:
            limits = {n: b if b in ("none", "rules") else int(b) for n, b in change.items()}
            call = self._client.limit_account(key, **limits)
        elif change["state"] == "frozen":
            call = self._client.freeze_account(key)
        else:
            call = self._client.unfreeze_account(key)

        account = await result_of(call)
        terms = {n: str(term) for n, term in account.terms.to_dict().items() if term is not None}
        self._result |= _to_claim(account.proven)
        self._result |= {"seq": account.seq, "balances": [account.balance], "terms": terms}

    async def _erase(self) -> None:
        receipt = await result_of(self._client.erase(self._call["key"], accept_plaintext=True))
        self._result["seq"] = receipt.seq

    async def _erasure_receipt(self) -> None:
        receipt = await result_of(self._client.erasure_receipt(self._call["key"]))
        self._result |= {"seq": receipt.seq, "checkpoint": receipt.checkpoint.size}

    async def _subject_records(self) -> None:
        records = self._client.subject_records(self._call["key"])
        await _visit(records, lambda entry: self._items.append(_to_item(entry)))

    async def _audited(self) -> None:
        entry = await result_of(self._client.get(self._call["key"]))
        if not entry:
            raise scribe.ServerError("the key to ask about has no live version")
        audited = await result_of(self._client.audited(entry.proven, self._call["eq"]))
        self._result |= _to_claim(entry.proven) | {"audited": audited.entries}

    async def _bulk_write(self) -> None:
        outcomes: list[scribe.Receipt | scribe.ServerError] = []
        writer = self._client.writer(lambda _, result: outcomes.append(result), flush_interval=None)
        await result_of(writer.put(**_to_arguments(self._call["writes"][0])))
        await result_of(writer.flush())
        [outcome] = outcomes
        if isinstance(outcome, scribe.ServerError):
            raise outcome
        self._set_receipt(outcome)

    async def _buffer(self) -> None:
        reports: Fields = {}
        self._result["reports"] = reports

        def report(key: str, result: scribe.Receipt | scribe.ScribeError) -> None:
            reports[key] = _to_failure(result) if isinstance(result, Exception) else {}

        writer = self._client.writer(report, flush_interval=None)

        async def flush() -> None:
            try:
                await result_of(writer.flush())
            except scribe.OutcomeUnknownError as error:
                for key, _ in error.dropped:
                    report(key, error)
                raise

        writes = self._call["writes"]
        for count, write in enumerate(writes, 1):
            await result_of(writer.put(**_to_arguments(write)))
            if count in (len(writes) // 2, len(writes)):
                with suppress(scribe.ScribeError):  # The last flush repeats what has failed.
                    await flush()
        await flush()

    async def _concurrent(self) -> None:
        async def run(call: Fields) -> Fields:
            relayed = RelayedCall(self._client, call)
            if isinstance(self._client, scribe.AsyncClient):
                return await relayed.run()
            return await asyncio.to_thread(asyncio.run, relayed.run())

        self._result["results"] = await asyncio.gather(*map(run, self._call["calls"]))


async def _visit(items: Any, add: Callable[[Any], None]) -> None:
    """Pass on each item as it arrives, so that a later error does not discard it."""
    if isinstance(items, AsyncGenerator):
        async with aclosing(items):
            async for item in items:
                add(item)
        return
    with closing(items):
        for item in items:
            add(item)


def _to_arguments(write: Fields) -> Fields:
    defaults: dict[str, Fields] = {"put": {"value": "", "no_subject": True}, "add": {"amount": 0}}
    fields = {name: value for name, value in write.items() if name != "op"}
    return defaults.get(write["op"], {}) | fields


def _to_transfer(transfer: Fields) -> scribe.Transfer:
    adds = [scribe.Add(**_to_arguments(add | {"op": "add"})) for add in transfer["adds"]]
    return scribe.Transfer(transfer["key"], adds)


def _to_claim(proven: scribe.Proven | None) -> Fields:
    if not proven:
        return {}
    as_of = proven.as_of if proven.guarantee == "current" else None
    return {"checkpoint": proven.checkpoint.size, "as_of": as_of}


def _to_item(entry: scribe.Entry) -> Fields:
    item = {"key": entry.key, "seq": entry.seq, "deleted": entry.deleted, "erased": entry.erased}
    value = None if entry.value is None else entry.value.decode()
    return item | {"value": value} | _to_claim(entry.proven)


def _to_outcome(result: scribe.TransferResult) -> Fields:
    outcome = {"outcome": result.outcome, "seq": result.seq}
    failure = _to_failure(result.error) if result.error else {}
    return outcome | {"amounts_unproven": result.amounts_unproven} | failure


def _to_hold_failure(error: Exception) -> Fields:
    failure = _to_failure(error)
    if isinstance(error, scribe.HoldNotFoundError):
        failure["error"] = "hold_not_found"
    elif isinstance(error, scribe.HoldExceededError):
        failure["error"] = "hold_exceeded"
    elif isinstance(error, scribe.AddRejectedError):
        failure["error"] = "rejected"
    return failure


def _to_failure(error: Exception) -> Fields:
    cause = error.__cause__ if isinstance(error, scribe.OutcomeUnknownError) else error
    is_violation = isinstance(cause, scribe.VerificationError)
    message = f"{type(error).__name__}: {error}"
    repeat_until = getattr(error, "repeat_until", None)
    return {
        "error": "violation" if is_violation else "failed",
        "message": message,
        "unknown": isinstance(error, scribe.OutcomeUnknownError),
        "idempotency_key": getattr(error, "idempotency_key", None),
        "repeatable": repeat_until is not None and repeat_until.timestamp() > time.time(),
    }
