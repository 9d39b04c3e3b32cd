"""The fixtures that installing the package adds to pytest."""

from collections.abc import Iterator

import pytest

from . import Client
from .testing import Node, run_node


@pytest.fixture
def scribe_node() -> Iterator[Node]:
    """A node with an empty ledger, which is deleted after the test. It accepts subjects.

    For rules and access keys, override this fixture with one that passes them to `run_node`.
    """
    with run_node() as node:
        yield node


@pytest.fixture
def ledger(scribe_node: Node) -> Iterator[Client]:
    """A verifying client of `scribe_node`, with the first of its access keys if it has any."""
    access_key = next(iter(scribe_node.access_keys.values()), None)
    with Client(scribe_node.url, verify=scribe_node.verifier_key, access_key=access_key) as client:
        yield client
