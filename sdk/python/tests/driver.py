"""Serves the scenario suite. internal/test/e2e/sdk/driver_test.go defines the protocol."""

import asyncio
import inspect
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

Fields = dict[str, Any]

IS_ASYNC = "--async" in sys.argv
ERROR_KINDS: list[tuple[type[Exception], str]] = [
    (scribe.ConditionFailedError, "condition_failed"),
    (scribe.UnauthenticatedError, "unauthenticated"),
    (scribe.ForbiddenError, "forbidden"),
    (scribe.ServerError, "server"),
    (scribe.UnavailableError, "unavailable"),
    (scribe.OutcomeUnknownError, "outcome_unknown"),
    (scribe.VerificationError, "verification"),
    (scribe.ProtocolError, "verification"),
    (scribe.InconclusiveError, "inconclusive"),
    (scribe.UnprovableError, "unprovable"),
    (scribe.StateFileError, "invalid"),
    (ValueError, "invalid"),
]
RENAMED = {"from": "from_seq", "as_of_time": "as_of", "count": "limit"}
TIMES = ["as_of_time", "from_time", "to_time"]


async def result_of(call: Any) -> Any:
    return await call if inspect.isawaitable(call) else call


def to_arguments(fields: Fields) -> Fields:
    """Convert the fields of a request to the keyword arguments of the same meaning."""
    arguments = {}
    for name, value in fields.items():
        if name in ("key", "value", "prefix", "start", "end"):
            value = b64decode(value)
        elif name == "as_of_time":
            value = parse_time(value)
        elif name == "filter":
            value = " and ".join(f"({text})" for text in value)
        arguments[RENAMED.get(name, name)] = value
    return arguments


def parse_time(text: str) -> datetime:
    """Parse RFC 3339. Python 3.10 needs a numeric offset and exactly six fractional digits."""
    text = text.replace("Z", "+00:00")
    seconds, _, fraction = text[:-6].partition(".")
    return datetime.fromisoformat(f"{seconds}.{fraction:0<6.6}{text[-6:]}")


def encode_entry(entry: scribe.Entry | None) -> Fields | None:
    if entry is None:
        return None
    fields = {"key": b64encode(entry.key_bytes).decode(), "seq": entry.seq}
    fields |= {"deleted": entry.deleted, "content_type": entry.content_type}
    return fields if entry.value is None else fields | {"value": b64encode(entry.value).decode()}


class Driver:
    client: Any = None

    async def serve(self, op: str, fields: Fields) -> Any:
        if op in ("put", "delete"):
            return {"seq": (await result_of(getattr(self.client, op)(**to_arguments(fields)))).seq}
        if op in ("history", "range", "entries", "watch"):
            entries = getattr(self.client, op)(**to_arguments(fields))
            if isinstance(entries, AsyncIterable):
                entries = [entry async for entry in entries]
            return [encode_entry(entry) for entry in entries]
        return await getattr(self, op)(fields)

    async def open(self, fields: Fields) -> Fields:
        await self.close()
        for name in ("max_age", "timeout"):
            if f"{name}_ms" in fields:
                fields[name] = fields.pop(f"{name}_ms") / 1000
        self.client = (scribe.AsyncClient if IS_ASYNC else scribe.Client)(**fields)
        return {}

    async def close(self) -> None:
        if self.client:
            await result_of(self.client.aclose() if IS_ASYNC else self.client.close())

    async def get(self, fields: Fields) -> Fields | None:
        return encode_entry(await result_of(self.client.get(**to_arguments(fields))))

    async def get_many(self, fields: Fields) -> list[Fields | None]:
        keys = [b64decode(key) for key in fields.pop("keys", [])]
        entries = await result_of(self.client.get_many(keys, **to_arguments(fields)))
        return [encode_entry(entry) for entry in entries]

    async def batch(self, fields: Fields) -> Fields:
        kinds = {"put": scribe.Put, "delete": scribe.Delete, "check": scribe.Check}
        ops = [kinds[op.pop("op")](**to_arguments(op)) for op in fields.pop("ops", [])]
        return {"first_seq": (await result_of(self.client.batch(ops, **fields))).seq}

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

    async def bulk(self, fields: Fields) -> Fields:
        prefix, seqs = b64decode(fields.get("prefix", "")), []

        def collect(_: str, result: scribe.Receipt | scribe.ServerError) -> None:
            if isinstance(result, scribe.ServerError):
                raise result
            seqs.append(result.seq)

        writer = self.client.writer(collect)
        for i in range(fields["count"]):
            await result_of(writer.put(prefix + b"%08d" % i, f"v{i}"))
        await result_of(writer.flush())
        return {"seqs": seqs}

    async def evidence(self, fields: Fields) -> list[Fields | None]:
        path = Path(fields.pop("path"))
        times = {name: parse_time(fields.pop(name)) for name in TIMES if name in fields}
        evidence = await result_of(self.client.evidence(**to_arguments(fields), **times))
        path.write_text(scribe.evidence_html(evidence), "utf-8")  # noqa: ASYNC240
        return [encode_entry(entry) for entry in evidence.records]

    async def check_evidence(self, fields: Fields) -> list[Fields | None]:
        evidence = scribe.check_evidence(Path(fields["path"]), fields["verify"])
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


def describe(error: Exception) -> Fields:
    kind = next((kind for cls, kind in ERROR_KINDS if isinstance(error, cls)), "crash")
    return {
        "error": kind,
        "message": traceback.format_exc() if kind == "crash" else str(error),
        "code": getattr(error, "code", ""),
        "idempotency_key": getattr(error, "idempotency_key", None) or "",
    }


async def main() -> None:
    driver = Driver()
    for line in sys.stdin:
        fields = {name: value for name, value in json.loads(line).items() if value is not None}
        try:
            answer = {"ok": await driver.serve(fields.pop("op"), fields)}
        except Exception as error:
            answer = describe(error)
        print(json.dumps(answer), flush=True)
    await driver.close()


if __name__ == "__main__":
    asyncio.run(main())
