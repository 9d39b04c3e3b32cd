"""Payments between accounts, and their balances at the end of a month.

The ledger enforces rules.json, so no other program can create money or overdraw an account either.
"""

import sys
from collections import Counter
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

from scribe_ledger import Add, Client, ConditionFailedError, DeclineReason, Entry


class DeclinedError(Exception):
    """The payment is declined, and stays so after a top-up. A new attempt needs a new id."""

    def __init__(self, reason: DeclineReason) -> None:
        super().__init__(reason)
        self.reason = reason

    def __str__(self) -> str:
        if self.reason.code == "integer_overflow":
            return f"{self.reason.key} would overflow"
        if self.reason.code in ("account_frozen", "account_closed"):
            return f"{self.reason.key} is {self.reason.code.removeprefix('account_')}"
        return f"{self.reason.key} has only {self.reason.balance} cents"


class PaymentConflictError(Exception):
    """The id belongs to a payment with other accounts or another amount."""


def open_account(ledger: Client, name: str) -> None:
    """Create an account with the balance 0, unless it exists."""
    with suppress(ConditionFailedError):
        ledger.batch([Add(f"balances/{name}/eur", 0, if_absent=True)])


def pay(ledger: Client, payment_id: str, payer: str, payee: str, cents: int) -> bool:
    """Submit a payment, whose id has one outcome. Report whether this call has moved the money.

    Raise LookupError for a missing account, DeclinedError for any other decline, and
    PaymentConflictError if the id belongs to another payment.
    """
    if cents <= 0:
        raise ValueError(f"the amount must be positive, got {cents}")
    debit = Add(f"balances/{payer}/eur", -cents, if_exists=True)
    credit = Add(f"balances/{payee}/eur", cents, if_exists=True)
    result = ledger.transfer(f"payments/{payment_id}", [debit, credit])
    if result.reason and result.reason.code == "key_not_found":
        raise LookupError(f"no account {result.reason.key.split('/')[1]}")
    if result.reason:
        raise DeclinedError(result.reason)
    if result.outcome == "conflict" and not is_plain_record(result.existing, payer, payee, cents):
        raise PaymentConflictError(f"the id {payment_id} belongs to another payment")
    return result.outcome == "applied"


def is_plain_record(entry: Entry | None, payer: str, payee: str, cents: int) -> bool:
    """Report whether a worker from before the migration to transfers has made this payment."""
    if not entry or entry.content_type != "application/json":
        return False
    try:
        return bool(entry.json() == {"from": payer, "to": payee, "cents": cents})
    except ValueError:
        return False


def balances(ledger: Client, as_of: datetime) -> dict[str, int]:
    """Return everyone's euros at a point in time, including those on hold.

    A proof shows that no account is omitted.
    """
    posted = Counter[str]()
    for entry in ledger.range("balances/", as_of=as_of):
        if entry.key.endswith(("/eur", "/eur+held")):
            posted[entry.key.split("/")[1]] += entry.json()
    return dict(posted)


def month_end(year: int, month: int) -> datetime:
    """Return the last microsecond of a month in UTC."""
    next_month = datetime(year + month // 12, month % 12 + 1, 1, tzinfo=UTC)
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
        except DeclinedError as error:
            print(f"declined: {error}")
        try:
            pay(ledger, "4", "alice", "bbo", 100)
        except LookupError as error:
            print(f"declined: {error}")
        now = datetime.now(UTC)
        print("end of last month:", balances(ledger, month_end(now.year, now.month - 1)))
        print("end of this month, so far:", balances(ledger, month_end(now.year, now.month)))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: payments.py URL KEY_FILE")
    main(*sys.argv[1:])
