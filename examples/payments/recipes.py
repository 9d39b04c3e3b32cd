"""Recipes that need only transfers: two currencies, bounded refunds, holds, and a list.

Each function can be repeated with the same arguments, after an error or a crash.
"""

from collections.abc import Iterable
from typing import NamedTuple

from scribe_ledger import Add, Client, Transfer, TransferResult


class Money(NamedTuple):
    cents: int
    currency: str


class Payment(NamedTuple):
    id: str
    payer: str
    payee: str
    cents: int


def build_key(*names: str) -> str:
    """Join names that users supply. With a slash, a name could select another account's hold."""
    for name in names:
        if not name or "/" in name:
            raise ValueError(f"a name must not be empty or contain a slash, got {name!r}")
    return "/".join(names)


def account(*names: str) -> str:
    return build_key("balances", *names)


def move(source: str, target: str, cents: int, *, opens_target: bool = False) -> list[Add]:
    """Return the adds that move an amount without overdrawing its source."""
    if cents <= 0:
        # A negative amount would take money from the target, which has no minimum.
        raise ValueError(f"the amount must be positive, got {cents}")
    return [Add(source, -cents, min=0), Add(target, cents, if_exists=not opens_target)]


def pay_all(ledger: Client, payments: Iterable[Payment]) -> list[TransferResult]:
    """Decide payments in order. An invalid one raises ValueError before anything is sent."""
    return ledger.transfer_many(
        Transfer(build_key("payments", p.id), move(account(p.payer), account(p.payee), p.cents))
        for p in payments
    )


def exchange(
    ledger: Client, exchange_id: str, customer: str, sold: Money, bought: Money
) -> TransferResult:
    """Trade with the dealer's accounts, so that each currency sums to 0 by itself."""
    if sold.currency == bought.currency:
        raise ValueError("an exchange needs two currencies")
    adds = [
        *move(account(customer, sold.currency), account("dealer", sold.currency), sold.cents),
        *move(account("dealer", bought.currency), account(customer, bought.currency), bought.cents),
    ]
    return ledger.transfer(build_key("payments", exchange_id), adds)


def purchase(ledger: Client, order: Payment) -> TransferResult:
    """Pay, and count the amount as refundable. The seller's contra account keeps the sum at 0."""
    adds = [
        *move(account(order.payer), account(order.payee), order.cents),
        Add(account(order.payee, "refundable", order.payer, order.id), order.cents),
        Add(account(order.payee, "refundable"), -order.cents),
    ]
    return ledger.transfer(build_key("payments", order.id), adds)


def refund(ledger: Client, refund_id: str, order: Payment, cents: int) -> TransferResult:
    """Return a part of an applied purchase. A refund of more than its rest is declined."""
    refundable = account(order.payee, "refundable", order.payer, order.id)
    adds = [
        *move(refundable, account(order.payee, "refundable"), cents),
        *move(account(order.payee), account(order.payer), cents),
    ]
    return ledger.transfer(build_key("payments", refund_id), adds)


def reserve(ledger: Client, hold_id: str, payer: str, cents: int) -> TransferResult:
    """Move money into a hold, where the payer cannot spend it."""
    adds = move(account(payer), account(payer, "holds", hold_id), cents, opens_target=True)
    return ledger.transfer(build_key("payments", hold_id), adds)


def capture(ledger: Client, hold_id: str, payment: Payment) -> TransferResult:
    """Pay from a hold whose reservation was applied. More than its rest is declined."""
    adds = move(account(payment.payer, "holds", hold_id), account(payment.payee), payment.cents)
    return ledger.transfer(build_key("payments", payment.id), adds)


def release(ledger: Client, hold_id: str, payer: str) -> None:
    """Return whatever remains of a hold to its payer.

    The transfer's id has the hold's version. If a capture comes first, only that id is declined,
    and the next attempt releases the smaller rest under a new one.
    """
    key = account(payer, "holds", hold_id)
    hold = ledger.get(key)
    while hold and hold.json() > 0:
        record = build_key("payments", hold_id, "release", str(hold.seq))
        result = ledger.transfer(record, move(key, account(payer), hold.json()))
        attempted = hold.seq
        hold = ledger.get(key)
        if hold and hold.seq == attempted:
            raise RuntimeError(f"cannot release {key}: {result.reason or result.outcome}")
