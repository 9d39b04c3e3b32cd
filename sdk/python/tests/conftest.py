import os
import uuid
from collections.abc import Iterator

import pytest

from proxy import Proxy
from scribe_ledger import Client
from scribe_ledger.testing import Node, run_node

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"  # for every process that a test starts


@pytest.fixture(scope="session")
def node() -> Iterator[Node]:
    """A node that the tests share. Each uses its own prefix."""
    with run_node() as node:
        yield node


@pytest.fixture
def prefix() -> str:
    return f"{uuid.uuid4().hex}/"


@pytest.fixture(params=["unverified", "verified"])
def client(request: pytest.FixtureRequest, node: Node) -> Iterator[Client]:
    verify = node.verifier_key if request.param == "verified" else None
    with Client(node.url, verify=verify) as client:
        yield client


@pytest.fixture
def proxy(node: Node) -> Iterator[Proxy]:
    with Proxy(node.url) as proxy:
        yield proxy
