"""The fixtures that installing the package adds to pytest."""

from collections.abc import Iterator

import pytest

from . import Client
from .testing import Node, run_node


@pytest.fixture
def scribe_node() -> Iterator[Node]:
    """A node with an empty ledger, which is deleted after the test."""
    with run_node() as node:
        yield node


@pytest.fixture
def ledger(scribe_node: Node) -> Iterator[Client]:
    """A verifying client of `scribe_node`."""
    with Client(scribe_node.url, verify=scribe_node.verifier_key) as client:
        yield client
