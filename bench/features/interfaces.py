"""The Python driver of the interfaces benchmark, which runs this script.

The argument is "blocking" or "asyncio". Each line of standard input is a job, and the script prints
a line when it has made that job's calls. Variables that start with BENCH_ configure the client.
"""

import json
import os
import sys
from typing import TypedDict

from scribe_ledger import Add, AsyncClient, Client, Transfer

DEBIT, CREDIT = Add("shop/accounts/payer", -1), Add("shop/accounts/payee", 1)
ADDS = [DEBIT, CREDIT]
HOLD_SECONDS = 3600
INDEX, RANGE_END = "by-customer", "shop/p"


class Job(TypedDict):
    call: str
    keys: list[str]
    size: int


def connect[C: (Client, AsyncClient)](kind: type[C]) -> C:
    return kind(
        os.environ["BENCH_URL"],
        verify=os.environ["BENCH_VERIFIERS"],
        access_key=os.environ["BENCH_ACCESS_KEY"],
        state_file=os.environ["BENCH_STATE_FILE"] or None,
    )


def transfers_of(prefix: str, count: int) -> list[Transfer]:
    return [Transfer(f"{prefix}-{i}", ADDS) for i in range(count)]


def call(ledger: Client, job: Job, key: str, value: bytes) -> bool:
    """Make one call, and report whether it has the expected result."""
    size = job["size"]
    match job["call"]:
        case "get":
            return ledger.get(key) is not None
        case "put":
            return ledger.put(key, value, prove=True).proven is not None
        case "range":
            return len(list(ledger.range(start=key, end=RANGE_END, limit=size))) == size
        case "query":
            return len(list(ledger.query(INDEX, eq=key))) == size
        case "statement":
            return len(list(ledger.posted_statement(key, limit=size))) == size
        case "hold":
            reserved = ledger.reserve(key, DEBIT, HOLD_SECONDS)
            captured = ledger.capture(key, [CREDIT])
            return reserved.outcome == captured.outcome == "applied"
        case _ if size == 1:
            return ledger.transfer(key, ADDS).outcome == "applied"
        case _:
            results = ledger.transfer_many(transfers_of(key, size))
            return all(result.outcome == "applied" for result in results)


async def call_async(ledger: AsyncClient, job: Job, key: str, value: bytes) -> bool:
    size = job["size"]
    match job["call"]:
        case "get":
            return await ledger.get(key) is not None
        case "put":
            return (await ledger.put(key, value, prove=True)).proven is not None
        case "range":
            entries = ledger.range(start=key, end=RANGE_END, limit=size)
            return len([entry async for entry in entries]) == size
        case "query":
            return len([entry async for entry in ledger.query(INDEX, eq=key)]) == size
        case "statement":
            return len([line async for line in ledger.posted_statement(key, limit=size)]) == size
        case "hold":
            reserved = await ledger.reserve(key, DEBIT, HOLD_SECONDS)
            captured = await ledger.capture(key, [CREDIT])
            return reserved.outcome == captured.outcome == "applied"
        case _ if size == 1:
            return (await ledger.transfer(key, ADDS)).outcome == "applied"
        case _:
            results = await ledger.transfer_many(transfers_of(key, size))
            return all(result.outcome == "applied" for result in results)


def finish(job: Job, results: list[bool]) -> None:
    if not all(results):
        sys.exit(f"a call of {job['call']} has an unexpected result")
    print("done", flush=True)


def drive() -> None:
    with connect(Client) as ledger:
        for job in map(json.loads, sys.stdin):
            value = b"v" * job["size"]
            finish(job, [call(ledger, job, key, value) for key in job["keys"]])


async def drive_async() -> None:
    async with connect(AsyncClient) as ledger:
        for job in map(json.loads, sys.stdin):
            value = b"v" * job["size"]
            finish(job, [await call_async(ledger, job, key, value) for key in job["keys"]])


if sys.argv[1] == "asyncio":
    import asyncio

    asyncio.run(drive_async())
else:
    drive()
