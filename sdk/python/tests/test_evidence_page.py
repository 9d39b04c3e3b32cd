"""Every evidence file gets the newest page, which verifies."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe

TABLE = json.loads((Path(__file__).parents[2] / "testdata/evidence_page.json").read_bytes())
HASHES = (Path(scribe.__file__).parent / "evidence_pages.txt").read_text().split()


@pytest.mark.parametrize("row", TABLE, ids=lambda row: row["name"])
def test_page(row: dict[str, Any]) -> None:
    evidence = scribe.check_evidence(row["proof"], row["keys"], allow_incomplete=True)
    page = scribe.evidence_html(evidence)
    assert re.findall(r'"scribe-page" content="(\d+)"', page) == [str(len(HASHES))]
    assert (
        scribe.check_evidence(page, row["keys"], allow_incomplete=True).records == evidence.records
    )
