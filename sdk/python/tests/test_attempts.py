"""The table of failed attempts and resends that all clients share."""

import json
from pathlib import Path
from typing import Any

import pytest

from scribe_ledger import ProtocolError
from scribe_ledger._attempts import Attempts, Instant, LinkError, decide
from scribe_ledger._wire import parse_problem

TABLES = json.loads((Path(__file__).parents[2] / "testdata/outcomes.json").read_bytes())
RETENTION = "X-Scribe-Idempotency-Retention"
FAILURES = {
    "unsent": LinkError("refused", sent="nothing"),
    "partial": LinkError("reset", sent="part"),
    "lost": LinkError("reset"),
    "malformed": ProtocolError("not a ledger's response"),
}


def build_failure(row: dict[str, Any]) -> Exception:
    if "failure" in row:
        return FAILURES[row["failure"]]

    response = row["response"]
    if "problem" not in response:
        return parse_problem(response["status"], {"Content-Type": "text/html"}, "<h1>Error</h1>")

    headers = {"Content-Type": "application/problem+json"}
    return parse_problem(response["status"], headers, json.dumps(response["problem"]))


@pytest.mark.parametrize("row", TABLES["attempts"], ids=lambda row: row["name"])
def test_attempt(row: dict[str, Any]) -> None:
    # The client's transports never repeat a request, so each sending is an attempt of its own.
    was_sent_before = row.get("earlier_may_be_applied", False) or row.get("was_repeated", False)
    verdict = decide(
        build_failure(row),
        is_stream=row.get("is_stream", False),
        earlier_may_be_applied=was_sent_before,
        is_late=row.get("is_late", False),
    )
    assert {"retry": verdict.can_retry, "outcome": verdict.outcome} == row["want"]


@pytest.mark.parametrize("row", TABLES["resends"], ids=lambda row: row["name"])
def test_resend(row: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    first = Instant(1.8e9, 1000, 0)
    later = Instant(first.wall + row["wall_ms"] / 1000, 1000 + row["monotonic_ms"] / 1000, 0)
    monkeypatch.setattr(Instant, "now", iter([first, later]).__next__)
    headers = {RETENTION: str(row["retention_s"])} if row["retention_s"] else {}

    attempts = Attempts(states_age=True)
    assert attempts.begin(headers) == {}
    attempts.record_failure(FAILURES["lost"], is_stream=False)
    sent = headers | attempts.begin(headers)

    assert {"age": sent["X-Scribe-Resend-Age"], "retention": sent.get(RETENTION)} == row["want"]


def test_boot_clock_counts_a_suspension_that_the_other_clocks_hide() -> None:
    assert Instant(100, 11, 710).since(Instant(200, 10, 10)) == 700
