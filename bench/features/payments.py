"""The Python rows of the payments benchmark, which runs this script.

Arguments: PROCESSES SECONDS ACCOUNTS PER_CALL URL, where PER_CALL is the number of transfers in one
call. The variables BENCH_ACCESS_KEY and BENCH_VERIFIERS configure a ledger's client. The output is
the transfers per second and the cents paid in total.
"""

import multiprocessing
import os
import random
import sys
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor

import psycopg

from scribe_ledger import Add, Client, Transfer

Payment = tuple[int, int]  # an account, and the cents that it pays into account 0
Send = Callable[[list[Payment]], None]  # makes one call


def connect_postgres(url: str) -> Send:
    cursor = psycopg.connect(url, autocommit=True, prepare_threshold=0).cursor()

    def send(payments: list[Payment]) -> None:
        [payment] = payments
        cursor.execute("SELECT transfer(%s, 0, %s)", payment)

    return send


def new_key() -> str:
    return f"transfers/{uuid.uuid4().hex}"


def adds_of(payer: int, cents: int) -> list[Add]:
    return [Add(f"accounts/{payer}", -cents, min=0), Add("accounts/0", cents)]


def connect_ledger(url: str) -> Send:
    key, verifiers = os.environ["BENCH_ACCESS_KEY"] or None, os.environ["BENCH_VERIFIERS"]
    client = Client(url, access_key=key, verify=verifiers.split())

    def send(payments: list[Payment]) -> None:
        if len(payments) == 1:
            results = [client.transfer(new_key(), adds_of(*payments[0]))]
        else:
            results = client.transfer_many(Transfer(new_key(), adds_of(*p)) for p in payments)
        for result in results:
            is_proven = result.proven is not None and result.proven.guarantee == "current"
            if result.outcome != "applied" or not is_proven:
                raise RuntimeError(f"a transfer is not applied and proven: {result}")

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
        payments = [(random.randint(1, accounts), random.randint(1, 100)) for _ in range(per_call)]
        send(payments)
        count += per_call
        total += sum(cents for _, cents in payments)
    return count / elapsed, total


def main(processes: int, seconds: float, accounts: int, per_call: int, url: str) -> None:
    with multiprocessing.Manager() as manager, ProcessPoolExecutor(processes) as pool:
        ready = manager.Barrier(processes, timeout=30).wait
        arguments = url, accounts, per_call, seconds, ready
        payers = [pool.submit(pay, *arguments) for _ in range(processes)]
        rates, totals = zip(*(payer.result() for payer in payers), strict=True)
    print(sum(rates), sum(totals))


if __name__ == "__main__":
    main(int(sys.argv[1]), float(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]), sys.argv[5])
