"""Serves the scenario suite. internal/test/e2e/sdk/driver_test.go defines the protocol."""

import asyncio
import json
import shutil
import sys
import traceback
from base64 import b64decode, b64encode
from collections.abc import AsyncIterable
from datetime import datetime
from pathlib import Path
from typing import Any

import scribe_ledger as scribe
from driver_support import Fields, result_of
from rejections import record_rejections
from relayed import RelayedCall, shift_clocks

IS_ASYNC = "--async" in sys.argv
ERROR_KINDS: list[tuple[type[Exception], str]] = [
    (TimeoutError, "cancelled"),
    (scribe.AddRejectedError, "add_rejected"),
    (scribe.ConditionFailedError, "condition_failed"),
    (scribe.UnauthenticatedError, "unauthenticated"),
    (scribe.ForbiddenError, "forbidden"),
    (scribe.ServerError, "server"),
    (scribe.UnavailableError, "unavailable"),
    (scribe.OutcomeUnknownError, "outcome_unknown"),
    (scribe.VerificationError, "verification"),
    (scribe.ProtocolError, "server"),
    (scribe.InconclusiveError, "inconclusive"),
    (scribe.IncompleteError, "incomplete"),
    (scribe.PlaintextError, "plaintext"),
    (scribe.UnprovableError, "unprovable"),
    (scribe.StateFileError, "invalid"),
    (ValueError, "invalid"),
]
RENAMED = {"from": "from_seq", "as_of_time": "as_of", "count": "limit", "flush": "flush_interval"}
TIMES = ["as_of_time", "from_time", "to_time"]


async def list_of(items: Any) -> list[Any]:
    return [item async for item in items] if isinstance(items, AsyncIterable) else list(items)


def to_arguments(fields: Fields) -> Fields:
    """Convert the fields of a request to the keyword arguments of the same meaning."""
    arguments = {}
    for name, value in fields.items():
        if name in ("key", "value", "prefix", "start", "end"):
            value = b64decode(value)
        elif name in TIMES:
            value = datetime.fromisoformat(value)
        elif name in ("amount", "min", "max"):
            value = int(value)
        elif name.endswith("_ms"):
            name, value = name.removesuffix("_ms"), value / 1000
        elif name == "access_key_file":
            name, value = "access_key", Path(value)
        elif name == "verify_file":
            name, value = "verify", Path(value)
        elif name == "filter":
            value = " and ".join(f"({text})" for text in value)
        arguments[RENAMED.get(name, name)] = value
    return arguments


def encode_entry(entry: scribe.Entry | None) -> Fields | None:
    if entry is None:
        return None
    fields = {"key": b64encode(entry.key_bytes).decode(), "seq": entry.seq}
    fields |= {"deleted": entry.deleted, "content_type": entry.content_type}
    fields["batch"] = entry.batch and entry.batch.to_dict()
    return fields if entry.value is None else fields | {"value": b64encode(entry.value).decode()}


def encode_balances(receipt: scribe.Receipt | None) -> Fields:
    return {"balances": [str(balance) for balance in receipt.balances] if receipt else []}


def fail_on_erasure(_: scribe.Erasure) -> None:
    raise RuntimeError("the watch has delivered an erasure")


class Driver:
    client: Any = None
    writer: Any = None

    async def serve(self, op: str, fields: Fields) -> Any:
        if (millis := fields.pop("cancel_ms", None)) and IS_ASYNC:
            async with asyncio.timeout(millis / 1000):
                return await self.serve(op, fields)
        if op in ("put", "add", "delete"):
            receipt = await result_of(getattr(self.client, op)(**to_arguments(fields)))
            return {"seq": receipt.seq} | encode_balances(receipt)
        if op == "erase":
            receipt = await result_of(self.client.erase(**fields))
            return encode_erasure(receipt.plaintext, receipt, None)
        if op == "close_tenant":
            closure = await result_of(self.client.close_tenant(**fields))
            return encode_erasure(closure.plaintext, None, closure)
        if op == "erasure_receipt":
            await result_of(self.client.erasure_receipt(**fields))
            return {}
        if fields.pop("erasures", False):
            fields["on_erasure"] = fail_on_erasure
        if op in ("history", "range", "query", "entries", "watch", "subject_records"):
            entries = await list_of(getattr(self.client, op)(**to_arguments(fields)))
            return [encode_entry(entry) for entry in entries]
        return await getattr(self, op)(fields)

    async def open(self, fields: Fields) -> Fields:
        await self.close({})
        proves = not fields.pop("unproven_writes", False)
        kind = scribe.AsyncClient if IS_ASYNC else scribe.Client
        self.client = kind(**to_arguments(fields), prove_writes=proves)
        return {}

    async def close(self, _: Fields) -> Fields:
        if self.client:
            await result_of(self.client.aclose() if IS_ASYNC else self.client.close())
        return {}

    async def accept_loss(self, _: Fields) -> Fields:
        await result_of(self.client.accept_loss())
        return {}

    async def relayed(self, fields: Fields) -> Fields:
        return await RelayedCall(self.client, fields["call"]).run()

    async def get(self, fields: Fields) -> Fields | None:
        return encode_entry(await result_of(self.client.get(**to_arguments(fields))))

    async def get_many(self, fields: Fields) -> list[Fields | None]:
        keys = [b64decode(key) for key in fields.pop("keys", [])]
        entries = await result_of(self.client.get_many(keys, **to_arguments(fields)))
        return [encode_entry(entry) for entry in entries]

    async def statement(self, fields: Fields) -> list[Fields | None]:
        lines = await list_of(self.client.statement(**to_arguments(fields)))
        return [encode_entry(line.entry) for line in lines]

    async def batch(self, fields: Fields) -> Fields:
        kinds = {
            "put": scribe.Put,
            "add": scribe.Add,
            "delete": scribe.Delete,
            "check": scribe.Check,
        }
        ops = [kinds[op.pop("op")](**to_arguments(op)) for op in fields.pop("ops", [])]
        receipt = await result_of(self.client.batch(ops, **fields))
        return {"first_seq": receipt.seq} | encode_balances(receipt)

    async def transact(self, fields: Fields) -> Fields:
        steps = [(op.pop("op"), to_arguments(op)) for op in fields.pop("ops", [])]

        def blocking(tx: scribe.Transaction) -> list[Any]:
            def run(op: str, arguments: Fields) -> Any:
                result = getattr(tx, op)(**arguments)
                return list(result) if op == "range" else result

            return [run(op, arguments) for op, arguments in steps]

        async def suspending(tx: scribe.AsyncTransaction) -> list[Any]:
            async def run(op: str, arguments: Fields) -> Any:
                result = getattr(tx, op)(**arguments)
                return await (list_of(result) if op == "range" else result_of(result))

            return [await run(op, arguments) for op, arguments in steps]

        done = await result_of(self.client.transact(suspending if IS_ASYNC else blocking, **fields))
        entries = [e for (op, _), e in zip(steps, done.value or [], strict=False) if op == "get"]
        reads = [entry and b64encode(entry.value).decode() for entry in entries]
        return {"reads": reads} | encode_balances(done.receipt)

    async def watch_batches(self, fields: Fields) -> list[list[Fields | None]]:
        batches = await list_of(self.client.watch_batches(**to_arguments(fields)))
        return [[encode_entry(entry) for entry in batch] for batch in batches]

    async def watch_erasures(self, fields: Fields) -> list[int]:
        events: list[scribe.Erasure] = []
        callbacks = {"on_erasure": events.append, "on_expiry": events.append}
        await list_of(self.client.watch(**to_arguments(fields), **callbacks))
        return [event.seq for event in events]

    async def writer_open(self, fields: Fields) -> Fields:
        self.writer = self.client.writer(**to_arguments(fields))
        return {}

    async def writer_put(self, fields: Fields) -> Fields:
        await result_of(self.writer.put(**to_arguments(fields)))
        return {}

    async def writer_close(self, _: Fields) -> Fields:
        await result_of(self.writer.aclose() if IS_ASYNC else self.writer.close())
        return {}

    async def json(self, fields: Fields) -> Fields:
        receipt = await result_of(self.client.put(**to_arguments(fields)))
        entry = await result_of(self.client.get(b64decode(fields["key"])))
        return {"receipt": json.dumps(receipt.to_dict()), "entry": json.dumps(entry.to_dict())}

    async def get_integer(self, fields: Fields) -> str:
        entry = await result_of(self.client.get(b64decode(fields["key"])))
        return str(entry.json()[fields["field"]])

    async def transfer(self, fields: Fields) -> Fields:
        amount = fields["amount"]
        changes = (b64decode(fields["from"]), -amount), (b64decode(fields["to"]), amount)

        def add(tx: Any, key: bytes, entry: scribe.Entry | None, change: int) -> None:
            tx.put(key, str((int(entry.text) if entry else 0) + change))

        def blocking(tx: scribe.Transaction) -> None:
            for key, change in changes:
                add(tx, key, tx.get(key), change)

        async def suspending(tx: scribe.AsyncTransaction) -> None:
            for key, change in changes:
                add(tx, key, await tx.get(key), change)

        await result_of(self.client.transact(suspending if IS_ASYNC else blocking))
        return {}

    async def pay(self, fields: Fields) -> list[str] | list[Fields]:
        def to_transfer(t: Fields) -> scribe.Transfer:
            debit = scribe.Add(t["from"], -t["amount"], min=None if t.get("unbounded") else 0)
            credit = scribe.Add(t["to"], t["amount"], if_exists=t.get("if_exists", False))
            data, subject = json.loads(t.get("data") or "null"), t.get("subject") or None
            return scribe.Transfer(t["key"], [debit, credit], data=data, subject=subject)

        def describe(result: scribe.TransferResult) -> Fields:
            details: Fields = {"outcome": result.outcome}
            if result.reason:
                details |= {"reason_code": result.reason.code, "reason_key": result.reason.key}
            if result.reason and result.reason.balance is not None:
                details["reason_balance"] = str(result.reason.balance)
            if result.amounts_unproven:
                details["amounts_unproven"] = True
            return details

        transfers = [to_transfer(t) for t in fields["transfers"]]
        if len(transfers) == 1:
            [only] = transfers
            call = self.client.transfer(only.key, only.adds, data=only.data, subject=only.subject)
            results = [await result_of(call)]
        else:
            results = await result_of(self.client.transfer_many(transfers))
        if fields.get("details"):
            return [describe(result) for result in results]
        return [result.outcome for result in results]

    async def bulk(self, fields: Fields) -> Fields:
        prefix, seqs = b64decode(fields.get("prefix", "")), []

        def collect(_: str, result: scribe.Receipt | scribe.ServerError) -> None:
            if isinstance(result, scribe.ServerError):
                raise result
            seqs.append(result.seq)

        writer = self.client.writer(collect)
        for i in range(fields["count"]):
            value = f"v{i}".ljust(fields.get("value_size", 0), ".")
            await result_of(writer.put(prefix + b"%08d" % i, value))
        await result_of(writer.flush())
        return {"seqs": seqs}

    async def evidence(self, fields: Fields) -> list[Fields | None]:
        path = Path(fields.pop("path"))
        times = {name: datetime.fromisoformat(fields.pop(name)) for name in TIMES if name in fields}
        evidence = await result_of(self.client.evidence(**to_arguments(fields), **times))
        path.write_text(scribe.evidence_html(evidence), "utf-8")  # noqa: ASYNC240
        return [encode_entry(entry) for entry in evidence.records]

    async def check_evidence(self, fields: Fields) -> list[Fields | None]:
        evidence = scribe.check_evidence(Path(fields.pop("path")), **fields)
        return [encode_entry(entry) for entry in evidence.records]

    async def put_file(self, fields: Fields) -> Fields:
        with open(fields.pop("path"), "rb") as file:  # noqa: ASYNC230
            receipt = await result_of(self.client.put_stream(source=file, **to_arguments(fields)))
        return {"seq": receipt.seq}

    async def get_file(self, fields: Fields) -> Fields | None:
        path = fields.pop("path")
        if not (stream := await result_of(self.client.get_stream(**to_arguments(fields)))):
            return None
        with stream, open(path, "wb") as file:  # noqa: ASYNC230
            shutil.copyfileobj(stream, file)
        return {"seq": stream.entry.seq}


def encode_erasure(
    plaintext: scribe.Plaintext,
    receipt: scribe.ErasureReceipt | None,
    closure: scribe.TenantClosure | None,
) -> Fields:
    return {
        "count": plaintext.count,
        "keys": [version.key for version in plaintext.examples],
        "is_incomplete": plaintext.incomplete is not None,
        "receipt": receipt and receipt.json,
        "is_closed": closure and closure.complete,
    }


def describe(error: Exception) -> Fields:
    kind = next((kind for cls, kind in ERROR_KINDS if isinstance(error, cls)), "crash")
    balance = getattr(error, "balance", None)
    erasure = None
    if isinstance(error, scribe.PlaintextError):
        erasure = encode_erasure(error.plaintext, error.receipt, error.closure)
    return {
        "error": kind,
        "message": traceback.format_exc() if kind == "crash" else str(error),
        "code": getattr(error, "code", ""),
        "idempotency_key": getattr(error, "idempotency_key", None) or "",
        "key": b64encode(getattr(error, "key", "").encode(errors="surrogateescape")).decode(),
        "balance": None if balance is None else str(balance),
        "erasure": erasure,
    }


def send_line(text: str) -> None:
    # With PYTHONUNBUFFERED, sys.stdout drops the rest of a write that a signal has interrupted.
    with open(sys.stdout.fileno(), "w", encoding="utf-8", closefd=False) as buffered:
        print(text, file=buffered)


async def main() -> None:
    if "--clocks" in sys.argv:
        shift_clocks(Path(sys.argv[-1]))
    driver = Driver()
    while line := await asyncio.to_thread(sys.stdin.readline):
        fields = {name: value for name, value in json.loads(line).items() if value is not None}
        try:
            answer = {"ok": await driver.serve(fields.pop("op"), fields)}
        except Exception as error:
            answer = describe(error)
        send_line(json.dumps(answer))


if __name__ == "__main__":
    record_rejections()
    asyncio.run(main())
