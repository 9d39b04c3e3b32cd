"""The spellings of an idempotency key, as in sdk/testdata/idempotency_keys.json."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Proxy
from scribe_ledger import Client
from scribe_ledger.testing import Node, run_node

ROWS = json.loads((Path(__file__).parents[2] / "testdata/idempotency_keys.json").read_bytes())


@pytest.fixture(scope="module")
def other_node() -> Iterator[Node]:
    """A node that has no write under a trimmed key."""
    with run_node() as node:
        yield node


@pytest.mark.parametrize("row", ROWS, ids=lambda row: ascii(row["given"][:12]))
def test_spelling(row: dict[str, Any], node: Node, proxy: Proxy, prefix: str) -> None:
    with Client(proxy.url, verify=node.verifier_key) as client:
        if row["key"] is None:
            with pytest.raises(ValueError, match="idempotency_key"):
                client.add(prefix, 1, idempotency_key=row["given"])
            return
        for key in (row["given"], row["key"], row["given"]):
            receipt = client.add(prefix, 1, idempotency_key=key, prove=True)
            assert list(receipt.balances) == [1]
            assert receipt.committed
    assert any(c.target.startswith("/v1/idempotency/") for c in proxy.calls) == row["looks_up"]


@pytest.mark.parametrize("given", [row["given"] for row in ROWS if row["looks_up"]], ids=ascii)
def test_write_under_untrimmed_key(given: str, other_node: Node, prefix: str) -> None:
    line = json.dumps({"op": "put", "key": prefix, "value": "1", "idempotency_key": given})
    headers = {"Content-Type": "application/x-ndjson"}
    url = f"{other_node.url}/v1/stream"
    seq = httpx.post(url, content=line + "\n", headers=headers, trust_env=False).json()["seq"]
    with Client(other_node.url) as client:
        with pytest.raises(scribe.ServerError, match="idempotency_mismatch"):
            client.put(prefix, "1", idempotency_key=given)
        with pytest.raises(scribe.ServerError, match="idempotency_mismatch"):
            client.add(prefix, 1, idempotency_key=given)
        result = client.transact(lambda tx: tx.put(prefix, "2"), idempotency_key=given)
        assert result.repeated
        assert result.receipt
        assert result.receipt.seq == seq
