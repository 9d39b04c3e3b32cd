"""Recipes for a ledger with rules.json: two currencies, holds, bounded refunds, and a watcher.

Each function can be repeated with the same arguments, after an error or a crash.
"""

from collections.abc import Iterable, Iterator
from datetime import timedelta
from typing import NamedTuple

from scribe_ledger import Add, Client, Transfer, TransferResult, parse_transfer_record

ORDERS = "payments/orders/"


class Money(NamedTuple):
    cents: int
    currency: str


class Payment(NamedTuple):
    id: str
    payer: str
    payee: str
    cents: int


def build_key(*names: str) -> str:
    """Join names that users supply. With a slash, a name could select another person's account."""
    for name in names:
        if not name or "/" in name:
            raise ValueError(f"a name must not be empty or contain a slash, got {name!r}")
    return "/".join(names)


def account(name: str, currency: str = "eur") -> str:
    return build_key("balances", name, currency)


def move(source: str, target: str, cents: int) -> list[Add]:
    """Return the adds that move an amount. The rules keep its source from being overdrawn."""
    if cents <= 0:
        # A negative amount would take money from the target.
        raise ValueError(f"the amount must be positive, got {cents}")
    return [Add(source, -cents), Add(target, cents, if_exists=True)]


def pay_all(ledger: Client, payments: Iterable[Payment]) -> list[TransferResult]:
    """Decide payments in order. An invalid one raises ValueError before anything is sent."""
    return ledger.transfer_many(
        Transfer(build_key("payments", p.id), move(account(p.payer), account(p.payee), p.cents))
        for p in payments
    )


def exchange(
    ledger: Client, exchange_id: str, customer: str, sold: Money, bought: Money
) -> TransferResult:
    """Trade with the dealer's accounts, because the rules demand that each currency sums to 0."""
    if sold.currency == bought.currency:
        raise ValueError("an exchange needs two currencies")
    adds = [
        *move(account(customer, sold.currency), account("dealer", sold.currency), sold.cents),
        *move(account("dealer", bought.currency), account(customer, bought.currency), bought.cents),
    ]
    return ledger.transfer(build_key("payments", exchange_id), adds)


def order_key(order: Payment) -> str:
    return ORDERS + build_key(order.id)


def get_counters(order: Payment) -> tuple[str, str]:
    """Return the counter of what is left to refund, and the one that keeps their sum at 0."""
    refundable = build_key("counters", "refundable", order.payee, order.payer, order.id)
    return refundable, build_key("counters", "offset", order.payee)


def count_refundable(order: Payment, cents: int) -> list[Add]:
    refundable, offset = get_counters(order)
    return [Add(refundable, cents), Add(offset, -cents)]


def purchase(ledger: Client, order: Payment) -> TransferResult:
    """Pay immediately, and count the amount as refundable."""
    payment = move(account(order.payer), account(order.payee), order.cents)
    return ledger.transfer(order_key(order), [*payment, *count_refundable(order, order.cents)])


def reserve(ledger: Client, order: Payment) -> TransferResult:
    """Hold the amount of an order for a week, so that the payer cannot spend it."""
    debit = Add(account(order.payer), -order.cents)
    return ledger.reserve(order_key(order), debit, timedelta(days=7))


def capture(ledger: Client, order: Payment, cents: int) -> TransferResult:
    """Pay a reserved order in whole or part, and count that as refundable. The rest is returned."""
    credit = Add(account(order.payee), cents, if_exists=True)
    return ledger.capture(order_key(order), [credit, *count_refundable(order, cents)])


def cancel(ledger: Client, order: Payment) -> TransferResult:
    """Return the hold of an order. If the reservation arrives later, it is declined."""
    return ledger.void(order_key(order))


def refund(ledger: Client, refund_id: str, order: Payment, cents: int) -> TransferResult:
    """Return a part of an applied purchase or capture. More than its rest is declined."""
    refundable, offset = get_counters(order)
    adds = [
        Add(refundable, -cents),
        Add(offset, cents),
        *move(account(order.payee), account(order.payer), cents),
    ]
    return ledger.transfer(build_key("payments", "refunds", refund_id), adds)


def watch_paid_orders(ledger: Client, after: str | None = None) -> Iterator[tuple[str, str | None]]:
    """Yield the id of each paid order, with the position after which a restart continues."""
    for entry in ledger.watch(ORDERS, from_seq=None if after else 0, after=after):
        record = parse_transfer_record(entry)
        if not record or record.outcome != "applied":
            continue
        if record.hold and record.hold.action != "capture":
            # A reservation, an increase and a void are applied too, but pay nobody.
            continue
        yield (record.hold_key or entry.key).removeprefix(ORDERS), entry.position
