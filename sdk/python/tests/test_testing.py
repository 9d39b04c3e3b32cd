"""A test's ledger has the rules, the roles and the key store of production."""

from collections.abc import Iterator

import pytest

from scribe_ledger import Add, Client, ForbiddenError, RuleViolatedError, ServerError
from scribe_ledger.testing import Node, run_node
from test_docs import EXAMPLE_RULES

POINTS = {"records": "awards/", "accounts": [{"prefix": "points/", "unit": "points"}]}


@pytest.fixture
def scribe_node() -> Iterator[Node]:
    keys = {"app": {"role": "writer"}, "reports": {"role": "reader"}}
    with run_node(rules=[EXAMPLE_RULES, POINTS], access_keys=keys) as node:
        yield node


def test_rules_roles_and_key_store(ledger: Client, scribe_node: Node) -> None:
    for key in "balances/ann/eur", "points/ann":
        with pytest.raises(RuleViolatedError):
            ledger.add(key, 1)

    adds = [Add("points/pool", -1), Add("points/ann", 1)]
    assert ledger.transfer("awards/1", adds, data=1, subject="ann").outcome == "applied"
    assert {entry.principal for entry in ledger.range("points/")} == {"app"}

    secret = scribe_node.access_keys["reports"]
    assert secret not in repr(scribe_node)
    with Client(scribe_node.url, access_key=secret) as reports, pytest.raises(ForbiddenError):
        reports.put("note", "1")


def test_invalid_rules_fail_the_start() -> None:
    with pytest.raises(RuleViolatedError) as caught, run_node(rules={"records": "awards/"}):
        pass
    assert caught.value.rule == "document"


def test_a_node_without_erasure() -> None:
    with (
        run_node(erasure=False) as node,
        Client(node.url) as client,
        pytest.raises(ServerError, match="erasure_not_configured"),
    ):
        client.put("note", "1", subject="ann")
