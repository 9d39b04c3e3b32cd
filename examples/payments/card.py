"""The life of a card: authorize, increase, capture twice, refund, freeze and close.

The ledger needs rules.json. Every call has an id, so it is safe to deliver it more than once.
"""

import sys
from datetime import timedelta
from decimal import Decimal
from pathlib import Path

from scribe_ledger import Add, Client, TransferResult, Unit

BANK, CARD, SHOP = "balances/bank/eur", "balances/carol/eur", "balances/shop/eur"
ORDER = "payments/card/order"


def require(result: TransferResult) -> TransferResult:
    """Raise unless this call or an earlier delivery has moved the money."""
    if result.outcome not in ("applied", "applied_before"):
        raise RuntimeError(f"the transfer was not applied: {result}")
    return result


def format_amount(amount: int, unit: Unit) -> str:
    return f"{Decimal(amount).scaleb(-(unit.scale or 0))} {unit.name}"


def buy(ledger: Client, unit: Unit) -> None:
    """Authorize an order, extend it, and pay for it as its two parcels ship."""
    order = {"text": "Books"}
    require(ledger.reserve(ORDER, Add(CARD, -4_000), timedelta(days=7), data=order))
    require(ledger.increase(ORDER, "express", 1_000))
    require(ledger.capture(ORDER, [Add(SHOP, 2_500)], step="parcel-1"))

    for hold in ledger.open_holds(CARD):
        print(f"pending: {format_amount(hold.amount, unit)} for {hold.data['text']}")

    # A capture without a step is final, and returns the remaining 5.00.
    require(ledger.capture(ORDER, [Add(SHOP, 2_000)]))


def refund(ledger: Client) -> None:
    """A refund is an ordinary transfer. recipes.py shows how to limit it to its purchase."""
    adds = [Add(SHOP, -1_250), Add(CARD, 1_250)]
    require(ledger.transfer("payments/card/refund", adds, data={"text": "Returned book"}))


def freeze(ledger: Client) -> None:
    """Block a lost card. Its new authorizations are declined, but open holds can be captured."""
    ledger.freeze_account(CARD, idempotency_key="card/freeze")
    result = ledger.reserve("payments/card/stolen", Add(CARD, -100), timedelta(days=7))
    print("authorization after the loss:", result.reason and result.reason.code)


def close(ledger: Client, unit: Unit) -> None:
    """Only an empty account can be closed, and a frozen one cannot pay out its rest."""
    ledger.unfreeze_account(CARD, idempotency_key="card/unfreeze")
    result = require(ledger.sweep("payments/card/payout", CARD, BANK, data={"text": "Payout"}))
    print("paid out:", format_amount(result.swept or 0, unit))
    print("state:", ledger.close_account(CARD, idempotency_key="card/close").terms.state)


def print_statement(ledger: Client, unit: Unit) -> None:
    for line in ledger.posted_statement(CARD, limit=50):
        # An erased description leaves the rest of its line intact.
        text = line.data["text"] if line.data else ""
        print(f"{format_amount(line.amount or 0, unit):>11}  {text:<14} {', '.join(line.accounts)}")


def main(url: str, key_file: str) -> None:
    with Client(url, verify=Path(key_file), state_file="payments.trust") as ledger:
        unit = ledger.unit(CARD)
        adds = [Add(BANK, -10_000), Add(CARD, 10_000)]
        require(ledger.transfer("payments/card/top-up", adds, data={"text": "Top-up"}))

        buy(ledger, unit)
        refund(ledger)
        freeze(ledger)
        close(ledger, unit)
        print_statement(ledger, unit)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: card.py URL KEY_FILE")
    main(*sys.argv[1:])
