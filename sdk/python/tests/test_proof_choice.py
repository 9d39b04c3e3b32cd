"""The choice of a proof, by the table that all SDKs share, and the driver that follows it."""

import json
import time
from pathlib import Path
from typing import Any, get_args
from unittest.mock import AsyncMock, Mock

import pytest

from scribe_ledger import Checkpoint, ScribeError, VerificationError
from scribe_ledger._access import Access, Limit
from scribe_ledger._consistency import LINEARIZABLE
from scribe_ledger._errors import CannotSignError, ProofDeniedError
from scribe_ledger._io import run
from scribe_ledger._proof_choice import (
    AccessScope,
    Choice,
    ProofKind,
    ProofOptions,
    ProofRequest,
    ReadKind,
    ReadPoint,
    choose_proof,
)
from scribe_ledger._proof_driver import Declined, ProofDriver

TABLE = json.loads((Path(__file__).parents[2] / "testdata/proof_choice.json").read_bytes())
# What only other clients offer. A row with any other unknown read or option fails.
OTHER_READS, OTHER_OPTIONS = {"report", "stored_entries"}, {"inclusion_only"}
ROWS = [
    row
    for row in TABLE
    if row["request"]["read"] not in OTHER_READS
    and "has_signed_time" not in row["request"]
    and OTHER_OPTIONS.isdisjoint(row.get("options", ()))
]
SCOPES = {
    "unlimited": AccessScope(),
    "prefixes": AccessScope(has_prefixes=True),
    "prefixes_and_neighbors": AccessScope(has_prefixes=True, has_neighbor_proofs=True),
}
GUARANTEES = {
    ("inclusion", False): "included",
    ("current", False): "proven",
    ("current", True): "signed",
}

UNLIMITED = Limit()
TENANT = Limit((b"t/",))
NEIGHBOR = Limit((b"t/",), has_neighbor_proofs=True)
CANNOT_SIGN = Declined(CannotSignError("no member signs"))


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row["name"])
def test_shared_table(row: dict[str, Any]) -> None:
    request = ProofRequest(**row["request"])
    assert request.read in get_args(ReadKind)
    assert request.at in get_args(ReadPoint)
    options = ProofOptions(**dict.fromkeys(row.get("options", ()), True))
    declined: list[ProofKind] = []
    chosen = []
    while choice := choose_proof(request, SCOPES[row["access_key"]], options, declined):
        assert choice.proof not in declined
        declined.append(choice.proof)
        proven = choice.to_proven(Checkpoint("test", 1, b"", ""))
        chosen.append(f"{choice.proof}: {GUARANTEES[proven.guarantee, proven.signed]}")
    assert chosen == row["want"]


@pytest.mark.parametrize(
    ("read", "signed_answers", "has_consent"),
    [("key", False, False), ("key", True, True), ("comparison", False, True)],
)
def test_prefixes_are_no_consent(read: ReadKind, signed_answers: bool, has_consent: bool) -> None:
    choice = choose_proof(ProofRequest(read), SCOPES["prefixes"], ProofOptions(signed_answers), ())
    assert choice
    assert choice.has_consent == has_consent


class Server:
    """Supplies every proof that has no other response, for an access key with a limit."""

    def __init__(self, limit: Limit, *, signed_answers: bool = False) -> None:
        self.access = Mock(Access, prove=AsyncMock(return_value=limit))
        self.responses: dict[ProofKind, Declined | ScribeError] = {}
        self.asked: list[ProofKind] = []
        self._driver = ProofDriver(Mock(era=0), self.access, ProofOptions(signed_answers), None)

    def read(self, read: ReadKind, at: ReadPoint = "newest") -> list[ProofKind]:
        """Return the proofs that a read has requested."""
        self.asked = []
        return run(self._driver.obtain(read, at, LINEARIZABLE, self._respond))

    async def _respond(self, choice: Choice) -> list[ProofKind] | Declined:
        self.asked.append(choice.proof)
        response = self.responses.get(choice.proof)
        if isinstance(response, ScribeError):
            raise response
        return response or self.asked


def test_read_fails_with_the_cause_of_the_last_decline() -> None:
    server = Server(TENANT)
    server.responses = {"inclusion": Declined(ScribeError()), "answer": CANNOT_SIGN}
    with pytest.raises(CannotSignError):
        server.read("key", "version")
    assert server.asked == ["inclusion", "answer"]


def test_invalid_proof_has_no_fallback() -> None:
    server = Server(UNLIMITED)
    server.responses["state"] = VerificationError()
    with pytest.raises(VerificationError):
        server.read("key")
    assert server.asked == ["state"]


def test_scope_is_proven_again_after_a_decline() -> None:
    server = Server(UNLIMITED)
    server.access.prove.side_effect = [UNLIMITED, TENANT]
    server.responses["state"] = Declined(ProofDeniedError())
    assert server.read("key") == ["state", "answer"]


def test_inclusion_needs_no_proof_of_the_scope() -> None:
    server = Server(TENANT)
    assert server.read("key", "version") == ["inclusion"]
    server.access.prove.assert_not_called()


def test_neighbor_proofs_replace_answers_for_a_minute(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = Mock(time, monotonic=Mock(return_value=1000))
    monkeypatch.setattr("scribe_ledger._proof_driver.time", clock)
    server = Server(NEIGHBOR)
    server.responses["answer"] = CANNOT_SIGN
    assert server.read("key") == ["answer", "segments"]
    server.responses.clear()
    clock.monotonic.return_value = 1059
    assert server.read("range") == ["segments"]
    assert server.read("changes") == server.read("comparison") == ["answer"]  # They have no other.
    clock.monotonic.return_value = 1060
    assert server.read("range") == ["answer"]


def test_consent_falls_back_without_a_pause() -> None:
    server = Server(UNLIMITED, signed_answers=True)
    server.responses["answer"] = CANNOT_SIGN
    assert server.read("key") == server.read("key") == ["answer", "state"]


def test_tenant_behind_a_gateway_learns_that_no_member_signs() -> None:
    server = Server(UNLIMITED, signed_answers=True)
    server.responses = {"answer": CANNOT_SIGN, "bundles": ProofDeniedError()}
    with pytest.raises(CannotSignError):
        server.read("changes")
