"""Periods that end before they start."""

import json
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest

from scribe_ledger import Client

PERIODS = json.loads((Path(__file__).parents[2] / "testdata/times.json").read_bytes())["periods"]


@pytest.mark.parametrize("period", PERIODS)
@pytest.mark.parametrize("read", ["range", "history", "statement"])
def test_period(client: Client, prefix: str, read: str, period: dict[str, Any]) -> None:
    key = prefix + "a"
    client.put(key, "1")
    start, end = (datetime.fromisoformat(period[name]) for name in ("from", "to"))

    def run() -> list[object]:
        return list(getattr(client, read)(key, from_time=start, to_time=end))

    if period["reject"]:
        with pytest.raises(ValueError, match="ends before it starts"):
            run()
    else:
        assert run() == []
