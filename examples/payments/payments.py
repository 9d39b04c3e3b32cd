"""Payments between accounts, and their balances at the end of a month."""

import sys
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path

from scribe_ledger import Add, AddRejectedError, Client, ConditionFailedError, Put


def open_account(ledger: Client, name: str) -> None:
    """Create an account with the balance 0, unless it exists."""
    with suppress(ConditionFailedError):
        ledger.batch([Add(f"balances/{name}", 0, if_absent=True)], prove=True)


def pay(ledger: Client, payment_id: str, payer: str, payee: str, cents: int) -> None:
    """Apply a payment once, however often it is submitted."""
    if cents <= 0:
        raise ValueError(f"the amount must be positive, got {cents}")
    record = {"from": payer, "to": payee, "cents": cents}
    transfer = [
        Put(f"payments/{payment_id}", json=record, if_absent=True),
        Add(f"balances/{payer}", -cents, min=None if payer == "bank" else 0, if_exists=True),
        Add(f"balances/{payee}", cents, if_exists=True),
    ]
    try:
        ledger.batch(transfer, idempotency_key=payment_id, prove=True)
    except ConditionFailedError as error:
        if error.op_index != 0:  # Otherwise the payment was applied before.
            raise LookupError(f"no account {payer if error.op_index == 1 else payee}") from error


def balances(ledger: Client, as_of: datetime) -> dict[str, int]:
    """Return every balance at a point in time. A proof shows that no account is omitted."""
    entries = ledger.range("balances/", as_of=as_of)
    return {entry.key.removeprefix("balances/"): entry.json() for entry in entries}


def month_end(year: int, month: int) -> datetime:
    """Return the last microsecond of a month in UTC."""
    next_month = datetime(year + month // 12, month % 12 + 1, 1, tzinfo=timezone.utc)
    return next_month - datetime.resolution


def main(url: str, key_file: str) -> None:
    with Client(url, verify=Path(key_file), state_file="payments.trust") as ledger:
        for name in "bank", "alice", "bob":
            open_account(ledger, name)
        pay(ledger, "1", "bank", "alice", 10_000)
        pay(ledger, "2", "alice", "bob", 2_500)
        pay(ledger, "2", "alice", "bob", 2_500)  # A repetition changes nothing.
        try:
            pay(ledger, "3", "bob", "alice", 9_900)
        except AddRejectedError as error:
            print(f"declined: {error.key} has only {error.balance} cents")
        try:
            pay(ledger, "4", "alice", "bbo", 100)
        except LookupError as error:
            print(f"declined: {error}")
        now = datetime.now(timezone.utc)
        print("end of last month:", balances(ledger, month_end(now.year, now.month - 1)))
        print("end of this month, so far:", balances(ledger, month_end(now.year, now.month)))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: payments.py URL KEY_FILE")
    main(*sys.argv[1:])
