import logging
import os
import uuid
from collections.abc import Iterator
from unittest.mock import AsyncMock

import pytest

from proxy import Proxy
from rejections import record_rejections
from scribe_ledger import Client, UnprovableError
from scribe_ledger._fork import STATE_LOCK
from scribe_ledger._proof_driver import Declined
from scribe_ledger._state_prover import StateProver
from scribe_ledger.testing import Node, run_node

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"  # for every process that a test starts
record_rejections()


@pytest.fixture(autouse=True)
def reject_logging_under_the_state_lock() -> Iterator[None]:
    """Check every warning that any test causes."""

    def check(record: logging.LogRecord) -> bool:
        assert not STATE_LOCK._is_owned(), record.getMessage()  # type: ignore[attr-defined]
        return True

    logger = logging.getLogger("scribe_ledger")
    logger.addFilter(check)
    yield
    logger.removeFilter(check)


@pytest.fixture(scope="session")
def node() -> Iterator[Node]:
    """A node that the tests share. Each uses its own prefix."""
    with run_node() as node:
        yield node


@pytest.fixture
def prefix() -> str:
    return f"{uuid.uuid4().hex}/"


@pytest.fixture(params=["unverified", "verified", "verified with JSON proofs", "signed"])
def client(
    request: pytest.FixtureRequest, node: Node, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Client]:
    verify = None if request.param == "unverified" else node.verifier_key
    if "JSON" in request.param:
        declined = Declined(UnprovableError("no state proof"))
        monkeypatch.setattr(StateProver, "_exchange", AsyncMock(return_value=declined))
    with Client(node.url, verify=verify, signed_answers=request.param == "signed") as client:
        yield client


@pytest.fixture
def proxy(node: Node) -> Iterator[Proxy]:
    with Proxy(node.url) as proxy:
        yield proxy


@pytest.fixture(autouse=True)
def shorten_the_wait_for_a_signer(monkeypatch: pytest.MonkeyPatch) -> None:
    """A test whose proofs stay missing would otherwise take a minute."""
    monkeypatch.setattr("scribe_ledger._transport._MAX_SIGNER_WAIT", 2)
