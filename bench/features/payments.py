"""The Python rows of the payments benchmark, which runs this script.

Arguments: PROCESSES SECONDS ACCOUNTS URL. The variables BENCH_ACCESS_KEY and BENCH_VERIFIERS
configure a ledger's client. The output is the transfers per second and the cents paid in total.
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

from scribe_ledger import Add, Client, Put

Transfer = Callable[[int, int], object]  # pays cents from an account into account 0


def connect_postgres(url: str) -> Transfer:
    cursor = psycopg.connect(url, autocommit=True, prepare_threshold=0).cursor()
    return lambda payer, cents: cursor.execute("SELECT transfer(%s, 0, %s)", (payer, cents))


def connect_ledger(url: str) -> Transfer:
    key, verifiers = os.environ["BENCH_ACCESS_KEY"] or None, os.environ["BENCH_VERIFIERS"]
    client = Client(url, access_key=key, verify=verifiers.split())

    def transfer(payer: int, cents: int) -> None:
        name = f"transfers/{uuid.uuid4().hex}"
        debit, credit = Add(f"accounts/{payer}", -cents, min=0), Add("accounts/0", cents)
        record = Put(name, json={"from": payer, "to": 0, "cents": cents})
        proven = client.batch([debit, credit, record], idempotency_key=name, prove=True).proven
        if not proven or proven.guarantee != "current":
            raise RuntimeError(f"a receipt is not proven current: {proven}")

    return transfer


def pay(url: str, accounts: int, seconds: float, ready: Callable[[], object]) -> tuple[float, int]:
    """Connect, wait for the other processes, and return the rate of transfers and their cents."""
    transfer = connect_postgres(url) if url.startswith("postgres:") else connect_ledger(url)
    transfer(1, 0)  # The first call also prepares the statement, or fetches the client's scope.
    ready()
    began, count, total = time.perf_counter(), 0, 0
    while (elapsed := time.perf_counter() - began) < seconds:
        cents = random.randint(1, 100)
        transfer(random.randint(1, accounts), cents)
        count, total = count + 1, total + cents
    return count / elapsed, total


def main(processes: int, seconds: float, accounts: int, url: str) -> None:
    with multiprocessing.Manager() as manager, ProcessPoolExecutor(processes) as pool:
        ready = manager.Barrier(processes, timeout=30).wait
        payers = [pool.submit(pay, url, accounts, seconds, ready) for _ in range(processes)]
        rates, totals = zip(*(payer.result() for payer in payers), strict=True)
    print(sum(rates), sum(totals))


if __name__ == "__main__":
    main(int(sys.argv[1]), float(sys.argv[2]), int(sys.argv[3]), sys.argv[4])
