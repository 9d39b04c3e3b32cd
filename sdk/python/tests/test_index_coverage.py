"""Queries state which documents they do not cover, and index encrypted values in clear."""

import os
from base64 import b64encode
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe
from scribe_ledger import Client, IndexCoverage
from scribe_ledger.testing import run_node


@pytest.mark.parametrize("verifies", [False, True])
def test_answers_account_for_every_document(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, verifies: bool
) -> None:
    master_key = tmp_path / "master.key"
    master_key.touch(0o600)
    master_key.write_bytes(b64encode(os.urandom(32)))
    with (
        run_node("--master-key-file", str(master_key)) as node,
        Client(node.url, verify=node.verifier_key if verifies else None) as client,
    ):

        def answer(**terms: Any) -> tuple[str, IndexCoverage]:
            reported: list[IndexCoverage] = []
            entries = client.query("i", eq=42, page_size=1, on_coverage=reported.append, **terms)
            keys = " ".join(entry.key + "!" * entry.erased for entry in entries)
            claim = client.evidence(index="i", eq=42, allow_incomplete=True, **terms).claim
            assert isinstance(claim, scribe.IndexClaim)
            assert reported == [claim.coverage]
            return keys, claim.coverage

        client.put("a", json={"customer": 42, "n": 1})
        client.put("b", json={"customer": 42, "n": None})
        client.put("c", json={"customer": 42, "n": "2"})
        client.put("d", json={"customer": 42, "n": 3}, subject="ann")
        assert client.add_index("i", fields=["customer", "n:number"]).supplement == "ready"
        assert answer() == ("b c a", IndexCoverage(1, True))
        assert answer(to=9) == ("a", IndexCoverage(2, True))
        assert "may omit" not in caplog.text
        list(client.query("i", eq=42, allow_incomplete=True))
        assert "may omit" in caplog.text

        assert client.rebuild_index("i", clear=["customer"]).clear == ("customer",)
        assert answer() == ("b c d a", IndexCoverage(0, True))
        assert [entry.subject for entry in client.query("i", eq=42)] == [None, None, "ann", None]
        client.erase("ann")
        keys, coverage = answer()
        assert (keys, coverage.complete) == ("b c d! a", True)
