"""The choice of the page for an evidence file, which all clients share."""

import json
import re
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe

TABLE = json.loads((Path(__file__).parents[2] / "testdata/evidence_page.json").read_bytes())


@pytest.mark.parametrize("row", TABLE, ids=lambda row: row["name"])
def test_choice_of_page(row: dict[str, Any]) -> None:
    want, evidence = (
        row["want"]["page"],
        scribe.check_evidence(row["proof"], row["keys"], allow_incomplete=True),
    )
    page = scribe.evidence_html(evidence)
    assert re.findall(r'"scribe-page" content="(\d+)"', page) == [want["version"]]
    if "sha256" in want:
        template = re.sub('(id="evidence">)[^<]*', r"\1", page, count=1)
        assert sha256(template.encode()).hexdigest() == want["sha256"]
    assert (
        scribe.check_evidence(page, row["keys"], allow_incomplete=True).records == evidence.records
    )
