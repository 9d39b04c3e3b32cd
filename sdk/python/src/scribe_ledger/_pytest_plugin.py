"""The fixtures that installing the package adds to pytest."""

import os
from base64 import b64encode
from collections.abc import Iterator

import pytest

from . import Client
from .testing import Node, run_node


@pytest.fixture
def scribe_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node with an empty ledger, which is deleted after the test. It accepts subjects."""
    master_key = tmp_path_factory.mktemp("scribe") / "master.key"
    master_key.touch(0o600)
    master_key.write_bytes(b64encode(os.urandom(32)))
    with run_node("--master-key-file", str(master_key)) as node:
        yield node


@pytest.fixture
def ledger(scribe_node: Node) -> Iterator[Client]:
    """A verifying client of `scribe_node`."""
    with Client(scribe_node.url, verify=scribe_node.verifier_key) as client:
        yield client
