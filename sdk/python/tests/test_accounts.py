"""The terms of accounts, and the declines that they and a book's rules cause."""

import asyncio
import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from test_transfers import TRANSFERS, lose_response, on_path, to_entry, with_body

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply
from scribe_ledger import Add, AsyncClient, Client, DeclineReason, Put, Terms
from scribe_ledger._accounts import Change
from scribe_ledger._balances import parse_balance
from scribe_ledger._terms import parse_bound, parse_terms
from scribe_ledger._transfer_declines import is_explained
from scribe_ledger._transfer_parser import parse_value
from scribe_ledger.testing import Node, run_node

TESTDATA = Path(__file__).parents[2] / "testdata"
DECLINES = json.loads((TESTDATA / "declines.json").read_bytes())
TERMS = json.loads((TESTDATA / "terms.json").read_bytes())
RULES = {
    "records": "bank/transfers/",
    "terms_by": ["risk"],
    "force_by": ["risk"],
    "accounts": [
        {"prefix": "bank/wallets/", "unit": "EUR", "min": "0"},
        {"prefix": "bank/wallets/main/", "min": "none"},
    ],
}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    narrow = {"role": "writer", "prefixes": ["bank/"]}
    with run_node(rules=RULES, access_keys={"risk": narrow, "shop": narrow}) as node:
        yield node


class Bank:
    """Ann has 100. `client` may change terms, and sends its requests through the proxy."""

    def __init__(self, client: Client, proxy: Proxy, prefix: str) -> None:
        self.client, self.proxy = client, proxy
        self.ann, self.main = f"bank/wallets/{prefix}ann", f"bank/wallets/main/{prefix}eur"
        self.records = f"bank/transfers/{prefix}"
        self._count = 0
        self.pay(-100)
        proxy.calls.clear()

    def pay(self, cents: int, *, force: bool = False) -> scribe.TransferResult:
        self._count += 1
        adds = [Add(self.ann, -cents, force=force), Add(self.main, cents)]
        return self.client.transfer(f"{self.records}{self._count}", adds)


@pytest.fixture(params=["unverified", "state proofs", "signed answers"])
def bank(request: pytest.FixtureRequest, node: Node, proxy: Proxy, prefix: str) -> Iterator[Bank]:
    verify = None if request.param == "unverified" else node.verifier_key
    secret = node.access_keys["admin" if request.param == "state proofs" else "risk"]
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=verify, access_key=secret, attempts=2) as client:
        yield Bank(client, proxy, prefix)


verified = pytest.mark.parametrize("bank", ["state proofs", "signed answers"], indirect=True)


def to_terms(fields: dict[str, Any]) -> Terms:
    return Terms(parse_bound(fields.get("min")), parse_bound(fields.get("max")), fields["state"])


@pytest.mark.parametrize("vector", DECLINES, ids=lambda vector: vector["name"])
def test_decline_vectors(vector: dict[str, Any]) -> None:
    record, previous = parse_value(vector["record"].encode()), vector["previous"]
    assert record
    assert record.reason
    opening = parse_balance(previous["value"].encode()) if previous else None
    if previous and opening is None:
        # `test_a_stored_false_decline_is_not_accepted` covers a value that is no integer.
        assert not vector["is_explained"]
        return

    terms = parse_terms(previous["content_type"] if previous else "")
    assert is_explained(record.reason, record.adds, opening, terms) == vector["is_explained"]


@pytest.mark.parametrize("vector", TERMS["content_types"], ids=lambda v: v["content_type"])
def test_content_type_vectors(vector: dict[str, Any]) -> None:
    entry = to_entry(b"0", vector["content_type"])
    assert scribe.parse_account_terms(entry) == to_terms(vector["want"])


@pytest.mark.parametrize("vector", TERMS["changes"], ids=str)
def test_change_vectors(vector: dict[str, Any]) -> None:
    stated = vector["change"]
    bounds = {
        n: parse_bound(stated[n]) for n in ("min", "max") if stated.get(n, "rules") != "rules"
    }
    change = Change(**stated | bounds)
    assert json.loads(change.encode()) == {name: v for name, v in stated.items() if v is not False}
    assert change.apply(to_terms(vector["terms"])) == (vector["want"] and to_terms(vector["want"]))


def test_limits(bank: Bank) -> None:
    assert bank.pay(101).reason == DeclineReason("bound_violated", bank.ann, 100, 0, "rules")
    limited = bank.client.limit_account(bank.ann, min=-50, max=120)
    assert (limited.balance, limited.terms) == (100, Terms(-50, 120))
    assert bool(limited.proven) == bool(bank.client.pin)
    assert bank.pay(151).reason == DeclineReason("bound_violated", bank.ann, 100, -50, "terms")
    assert bank.pay(-21).reason == DeclineReason("bound_violated", bank.ann, 100, 120, "terms")
    assert bank.pay(150).outcome == "applied"
    paths = [call.target.partition("?")[0][:10] for call in bank.proxy.calls]
    assert paths == [TRANSFERS[:10], "/v1/terms/", *[TRANSFERS[:10]] * 3]

    assert bank.client.limit_account(bank.ann, min="none").terms == Terms("none", 120)
    assert bank.pay(1000).outcome == "applied"
    assert bank.client.limit_account(bank.ann, min="rules", max="rules").terms == Terms()
    assert bank.pay(1).outcome == "declined"


def test_states(bank: Bank) -> None:
    client, ann = bank.client, bank.ann
    assert client.freeze_account(ann).terms == Terms(state="frozen")
    assert bank.pay(1).reason == DeclineReason("account_frozen", ann, 100)
    assert bank.pay(101, force=True).outcome == "applied"
    assert bank.pay(-1).outcome == "applied"
    assert client.unfreeze_account(ann).terms == Terms()

    assert client.close_account(ann).terms == Terms(state="closed")
    assert bank.pay(-1).reason == DeclineReason("account_closed", ann, 0)
    with pytest.raises(scribe.AddRejectedError, match="account_closed"):
        client.unfreeze_account(ann)
    assert client.reopen_account(ann).terms == Terms()
    assert bank.pay(-1).outcome == "applied"

    with pytest.raises(scribe.RuleViolatedError):
        client.close_account(ann)
    with pytest.raises(scribe.NotFoundError):
        client.freeze_account(f"{ann}-typo")


def test_a_balance_with_terms_works_like_any_other(bank: Bank, prefix: str) -> None:
    client, terms = bank.client, Terms(min=-5)
    seq = client.limit_account(bank.ann, min=-5).seq
    adds = [Add(bank.ann, -30), Add(bank.main, 30)]
    _, again = client.transfer_many([scribe.Transfer(f"{bank.records}twice", adds)] * 2)
    assert (again.outcome, again.amounts_unproven) == ("applied_before", False)
    assert client.add(bank.ann, 0).committed == bool(client.pin)

    lines = list(client.statement(bank.ann))
    assert [line.amount for line in lines] == [0, -30, 0, 100]
    assert (lines[1].transfer_key, lines[2].entry.seq) == (f"{bank.records}twice", seq)

    def touch(tx: scribe.Transaction) -> Terms | None:
        tx.add(bank.ann, 0)
        entry = tx.get(bank.ann)
        return scribe.parse_account_terms(entry) if entry else None

    assert client.transact(touch, idempotency_key=prefix).value == terms
    repeated = client.transact(touch, idempotency_key=prefix)
    assert repeated.receipt
    assert repeated.receipt.committed == bool(client.pin)

    entry = client.get(bank.ann)
    assert entry
    client.batch([Put(f"bank/copies/{prefix}", entry.value, content_type=entry.content_type)])
    copy = client.get(f"bank/copies/{prefix}")
    assert copy
    assert copy.content_type == "application/json;kind=balance;min=-5"
    assert scribe.parse_account_terms(entry) == scribe.parse_account_terms(copy) == terms


def test_only_named_access_keys_change_terms_or_force(node: Node, prefix: str) -> None:
    async def main() -> None:
        ann, secret = f"bank/wallets/{prefix}ann", node.access_keys["shop"]
        forced = [Add(ann, -1, force=True), Add(f"{ann}2", 1)]
        async with AsyncClient(node.url, verify=node.verifier_key, access_key=secret) as client:
            with pytest.raises(scribe.ForbiddenError):
                await client.limit_account(ann, min=-1)
            with pytest.raises(scribe.ForbiddenError):
                await client.transfer(f"bank/transfers/{prefix}1", forced)

    asyncio.run(main())


def test_a_repeated_freeze_does_not_undo_an_unfreeze(bank: Bank) -> None:
    bank.proxy.handle = on_path("/v1/terms/", lose_response)
    with pytest.raises(scribe.OutcomeUnknownError) as caught:
        bank.client.freeze_account(bank.ann)

    bank.proxy.handle = Call.forward
    opened = bank.client.unfreeze_account(bank.ann)
    frozen = bank.client.freeze_account(bank.ann, idempotency_key=caught.value.idempotency_key)
    assert frozen.seq < opened.seq
    assert bank.pay(1).outcome == "applied"


@verified
@pytest.mark.parametrize(
    "body", [b'{"state":"open"}', b'{"state":"frozen","min":"none"}', b'{"min":"5"}']
)
@pytest.mark.parametrize("hides_it", [False, True])
def test_an_altered_change_is_detected(bank: Bank, body: bytes, hides_it: bool) -> None:
    def alter(call: Call) -> Reply:
        reply = with_body(call, body).forward()
        claimed = json.loads(reply.body) | ({"terms": {"state": "frozen"}} if hides_it else {})
        return replace(reply, body=json.dumps(claimed).encode())

    bank.proxy.handle = on_path("/v1/terms/", alter)
    with pytest.raises(scribe.OutcomeUnknownError) as caught:
        bank.client.freeze_account(bank.ann)
    assert isinstance(caught.value.__cause__, scribe.VerificationError)


@verified
def test_a_missing_account_cannot_pass_for_an_open_one(bank: Bank) -> None:
    bank.proxy.handle = on_path("/v1/terms/", lambda c: with_body(c, b'{"min":"rules"}').forward())
    with pytest.raises(scribe.OutcomeUnknownError, match="did not exist"):
        bank.client.unfreeze_account(f"{bank.ann}-typo")


@verified
def test_a_plain_add_does_not_pass_for_a_change(bank: Bank, prefix: str) -> None:
    key = f"bank/outside/{prefix}"  # In a book, the node commits every add.

    def add_without_commitment(call: Call) -> Reply:
        body = json.dumps({"ops": [{"op": "add", "key": key, "amount": 0}]}).encode()
        reply = replace(with_body(call, body), method="POST", target="/v1/batch").forward()
        fields = json.loads(reply.body)
        fields |= {"seq": fields["first_seq"], "balance": "0", "terms": {"state": "open"}}
        return replace(reply, body=json.dumps(fields).encode())

    bank.proxy.handle = on_path("/v1/terms/", add_without_commitment)
    with pytest.raises(scribe.OutcomeUnknownError, match="does not commit"):
        bank.client.limit_account(key, min="rules")


def test_invalid_limits_send_nothing(proxy: Proxy) -> None:
    invalid: list[Any] = [{}, {"min": "5"}, {"min": 1.5}, {"max": 2**127}, {"min": 1, "max": 0}]
    with Client(proxy.url) as client:
        for limits in invalid:
            with pytest.raises((ValueError, TypeError)):
                client.limit_account("k", **limits)
    assert not proxy.calls
