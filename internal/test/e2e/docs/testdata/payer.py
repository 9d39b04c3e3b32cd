"""The application of the disaster drill: python payer.py PROGRAM RESULTS.

It continues PROGRAM, the customers page's payment, with the same client. It makes transfers until
the file RESULTS/phase says "end", and logs each attempt to RESULTS/attempts. Its last act is to
read all accounts and payments into RESULTS/ledger.
"""

import itertools
import json
import random
import runpy
import sys
import time
from pathlib import Path

from scribe_ledger import Add, AddRejectedError, OutcomeUnknownError, Put, UnavailableError

ACCOUNTS = [f"shop/drill/accounts/{n}" for n in range(40)]
OPENING_BALANCE = 100

ledger = runpy.run_path(sys.argv[1])["ledger"]
results = Path(sys.argv[2])


def read_phase():
    return (results / "phase").read_text().strip()


def pay(number):
    """Attempt a payment, which its number determines, and log and return the outcome."""
    dice = random.Random(number)
    payer, payee = dice.sample(ACCOUNTS, 2)
    amount = dice.randint(1, 60)
    key = f"shop/drill/payments/{number}"
    record = json.dumps({"from": payer, "to": payee, "amount": amount})
    transfer = [Add(payer, -amount, min=0), Add(payee, amount), Put(key, record)]
    attempt = {"key": key, "phase": read_phase()}
    try:
        receipt = ledger.batch(transfer, idempotency_key=f"transfer-{number}", prove=True)
        attempt |= {"outcome": "acknowledged", "seq": receipt.seq}
    except AddRejectedError:
        attempt |= {"outcome": "declined"}
    except UnavailableError as error:
        attempt |= {"outcome": "not sent", "error": str(error)}
    except OutcomeUnknownError as error:
        attempt |= {"outcome": "unknown", "error": str(error)}
    with (results / "attempts").open("a") as log:
        print(json.dumps(attempt), file=log)
    return attempt["outcome"]


def settle(unknown):
    """Repeat the payments whose outcome is unknown, and return those for which it still is."""
    return [number for number in unknown if pay(number) in ("unknown", "not sent")]


def main():
    opening = [Add(account, OPENING_BALANCE) for account in ACCOUNTS]
    ledger.batch(opening, idempotency_key="opening", prove=True)
    unknown = []
    for number in itertools.count():
        outcome = pay(number)
        if outcome == "unknown":
            unknown.append(number)
        elif outcome == "acknowledged":
            unknown = settle(unknown)
        if read_phase() == "end" and not unknown:
            break
        time.sleep(0.05)
    values = {entry.key: entry.value.decode() for entry in ledger.range("shop/drill/")}
    (results / "ledger").write_text(json.dumps(values))


main()
