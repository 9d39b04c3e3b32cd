"""The Python rows of the payments benchmark, which runs this script.

Arguments: MODE CALLERS SECONDS ACCOUNTS PER_CALL URL. With the MODE "processes", each caller is a
process that makes PER_CALL transfers in one call. With "tasks", the callers are tasks of one event
loop that make single transfers. The variables BENCH_ACCESS_KEY and BENCH_VERIFIERS configure a
ledger's client. The output is the transfers per second and the cents paid in total.
"""

import asyncio
import multiprocessing
import os
import random
import sys
import time
import uuid
from collections.abc import Awaitable, Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import AsyncExitStack

import psycopg

from scribe_ledger import Add, AsyncClient, Client, Transfer, TransferResult

type Payment = tuple[int, int]  # an account, and the cents that it pays into account 0
type Send = Callable[[list[Payment]], None]  # makes one call
type AsyncSend = Callable[[Payment], Awaitable[None]]

STATEMENT = "SELECT transfer(%s, 0, %s)"


def connect_postgres(url: str) -> Send:
    cursor = psycopg.connect(url, autocommit=True, prepare_threshold=0).cursor()

    def send(payments: list[Payment]) -> None:
        [payment] = payments
        cursor.execute(STATEMENT, payment)

    return send


def new_key() -> str:
    return f"transfers/{uuid.uuid4().hex}"


def adds_of(payer: int, cents: int) -> list[Add]:
    return [Add(f"accounts/{payer}", -cents, min=0), Add("accounts/0", cents)]


def new_payment(accounts: int) -> Payment:
    return random.randint(1, accounts), random.randint(1, 100)


def check_result(result: TransferResult) -> None:
    is_proven = result.proven is not None and result.proven.guarantee == "current"
    if result.outcome != "applied" or not is_proven:
        raise RuntimeError(f"a transfer is not applied and proven: {result}")


def connect_ledger(url: str) -> Send:
    key, verifiers = os.environ["BENCH_ACCESS_KEY"] or None, os.environ["BENCH_VERIFIERS"]
    client = Client(url, access_key=key, verify=verifiers.split())

    def send(payments: list[Payment]) -> None:
        if len(payments) == 1:
            results = [client.transfer(new_key(), adds_of(*payments[0]))]
        else:
            results = client.transfer_many(Transfer(new_key(), adds_of(*p)) for p in payments)
        for result in results:
            check_result(result)

    return send


def pay(
    url: str, accounts: int, per_call: int, seconds: float, ready: Callable[[], object]
) -> tuple[float, int]:
    """Connect, wait for the other processes, and return the rate of transfers and their cents."""
    send = connect_postgres(url) if url.startswith("postgres:") else connect_ledger(url)
    send([(1, 0)])  # The first call also prepares the statement, or fetches the client's scope.
    ready()
    began, count, total = time.perf_counter(), 0, 0
    while (elapsed := time.perf_counter() - began) < seconds:
        payments = [new_payment(accounts) for _ in range(per_call)]
        send(payments)
        count += per_call
        total += sum(cents for _, cents in payments)
    return count / elapsed, total


def run_processes(processes: int, seconds: float, accounts: int, per_call: int, url: str) -> None:
    with multiprocessing.Manager() as manager, ProcessPoolExecutor(processes) as pool:
        ready = manager.Barrier(processes, timeout=30).wait
        arguments = url, accounts, per_call, seconds, ready
        payers = [pool.submit(pay, *arguments) for _ in range(processes)]
        rates, totals = zip(*(payer.result() for payer in payers), strict=True)
    print(sum(rates), sum(totals))


async def connect_async_postgres(url: str, stack: AsyncExitStack) -> AsyncSend:
    connection = await psycopg.AsyncConnection.connect(url, autocommit=True, prepare_threshold=0)
    stack.push_async_callback(connection.close)
    cursor = connection.cursor()

    async def send(payment: Payment) -> None:
        await cursor.execute(STATEMENT, payment)

    return send


def connect_async_ledger(url: str, stack: AsyncExitStack) -> AsyncSend:
    key, verifiers = os.environ["BENCH_ACCESS_KEY"] or None, os.environ["BENCH_VERIFIERS"]
    client = AsyncClient(url, access_key=key, verify=verifiers.split())
    stack.push_async_callback(client.aclose)

    async def send(payment: Payment) -> None:
        check_result(await client.transfer(new_key(), adds_of(*payment)))

    return send


async def run_tasks(tasks: int, seconds: float, accounts: int, url: str) -> None:
    """The tasks share one ledger client, whereas each has its own connection to PostgreSQL."""
    paid: list[int] = []

    async def pay_until(send: AsyncSend, end: float) -> None:
        while time.perf_counter() < end:
            payer, cents = new_payment(accounts)
            await send((payer, cents))
            paid.append(cents)

    async with AsyncExitStack() as stack:
        if url.startswith("postgres:"):
            senders = [await connect_async_postgres(url, stack) for _ in range(tasks)]
        else:
            senders = [connect_async_ledger(url, stack)] * tasks
        for send in senders:
            await send((1, 0))
        began = time.perf_counter()
        await asyncio.gather(*(pay_until(send, began + seconds) for send in senders))
        print(len(paid) / (time.perf_counter() - began), sum(paid))


def main(mode: str, callers: str, seconds: str, accounts: str, per_call: str, url: str) -> None:
    if mode == "tasks":
        asyncio.run(run_tasks(int(callers), float(seconds), int(accounts), url))
    else:
        run_processes(int(callers), float(seconds), int(accounts), int(per_call), url)


if __name__ == "__main__":
    main(*sys.argv[1:])
