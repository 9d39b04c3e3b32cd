"""When a client accepts a new key, a checkpoint or a loss. trust.json covers the key changes."""

import json
from pathlib import Path
from typing import Any

import pytest
from test_origins import Ledger

from scribe_ledger import Checkpoint
from scribe_ledger._proofs.keys import Change, Keys
from scribe_ledger._proofs.note import parse_verifier
from scribe_ledger._trust_rules import (
    Failover,
    Lineage,
    SignatureFacts,
    SignerFacts,
    covers,
    decide_key_refresh,
    find_lost_seqs,
    is_newer,
    is_put_back,
    is_retired,
    judge_signer,
    judge_stored_pin,
    relate_origins,
)

# Each restore or failover appends a suffix to the origin.
ROOT, A, B = "test", "test/0000000a", "test/0000000b"
AB = A + "/0000000b"


def at(origin: str, size: int) -> Checkpoint:
    return Checkpoint(origin, size, b"", "")


def restore(former: str, kept: int, origin: str) -> Change:
    return Change("", origin, 0, "restored", (), None, (former, kept))


def failover(former: str, kept: int, origin: str) -> Change:
    return restore(former, kept, origin)._replace(end=at(former, kept))


def parse_facts(names: str) -> dict[str, bool]:
    return dict.fromkeys(names.split(), True)


REFRESHES = {
    "a trusted signer needs no request": ("is_trusted names_signer", "none"),
    "an unknown signer may follow from a change": ("names_signer suggests_rotation", "required"),
    "an earlier request does not replace that": ("names_signer was_refreshed", "required"),
    "no change makes an unsigned checkpoint trusted": ("suggests_rotation", "none"),
    "a second signer may have retired the first": ("is_trusted suggests_rotation", "optional"),
    "once for the same signers": ("is_trusted suggests_rotation was_refreshed", "none"),
}


@pytest.mark.parametrize("name", REFRESHES)
def test_key_refresh(name: str) -> None:
    facts, want = REFRESHES[name]
    assert decide_key_refresh(SignatureFacts(**parse_facts(facts))) == want


SIGNERS = {
    "an unexplained signer fails the check of the signature": ("", "verify"),
    "only the user can supply the key after a restore": ("reports_new_key", "needs_new_key"),
    "the former cluster may still run": ("trusts_later_origin", "former_origin"),
    "even if it was itself restored": ("trusts_later_origin reports_new_key", "former_origin"),
    "a restore excuses no signature in a trusted name": (
        "names_valid_key reports_new_key",
        "verify",
    ),
    "an archive may precede a rotation": ("is_archive trusts_origin", "archive_may_predate"),
    "a member has every rotation": ("trusts_origin", "verify"),
    "another ledger's archive has no excuse": ("is_archive", "verify"),
    "a retired key has its own rules": ("is_archive trusts_origin is_signer_known", "verify"),
    "nothing excuses entries after a failover": ("exceeds_failover trusts_later_origin", "verify"),
}


@pytest.mark.parametrize("name", SIGNERS)
def test_signer(name: str) -> None:
    facts, want = SIGNERS[name]
    assert judge_signer(SignerFacts(**parse_facts(facts))) == want


# The changes that trusted keys have signed, the pin, the seen checkpoint, and their relation.
ORIGINS: dict[str, tuple[list[Change], Checkpoint, Checkpoint, Failover | str]] = {
    "a failover follows the pin": (
        [failover(ROOT, 5, A)],
        at(ROOT, 4),
        at(A, 9),
        Failover(at(ROOT, 4), at(A, 9), at(ROOT, 5)),
    ),
    "a failover precedes the pin": (
        [failover(ROOT, 5, A)],
        at(A, 9),
        at(ROOT, 4),
        Failover(at(ROOT, 4), at(A, 9), at(ROOT, 5)),
    ),
    "the first of two failovers ends the pinned origin": (
        [failover(ROOT, 5, A), failover(A, 7, AB)],
        at(ROOT, 4),
        at(AB, 9),
        Failover(at(ROOT, 4), at(AB, 9), at(ROOT, 5)),
    ),
    "a failover to another origin explains nothing": (
        [failover(ROOT, 5, A)],
        at(ROOT, 4),
        at(B, 9),
        "restore",
    ),
    "a restore follows the pin": ([], at(ROOT, 4), at(A, 9), "restore"),
    "a restore follows an empty pin": ([], at(ROOT, 0), at(A, 9), "restore"),
    "the client does not go back before a restore": ([], at(A, 4), at(ROOT, 9), "former_origin"),
    "a backup was restored twice": ([], at(A, 4), at(B, 9), "restore"),
    "an empty pin shares nothing with a sibling": ([], at(A, 0), at(B, 9), "unrelated"),
    "another ledger is a fork": ([], at(ROOT, 4), at("tests", 9), "unrelated"),
}


@pytest.mark.parametrize("name", ORIGINS)
def test_origins(name: str) -> None:
    changes, pin, seen, want = ORIGINS[name]
    assert relate_origins(Keys(changes=tuple(changes)), pin, seen) == want


@pytest.mark.parametrize(("pinned", "is_lost"), [(4, False), (5, False), (6, True)])
def test_failover_loses_the_entries_after_its_end(pinned: int, is_lost: bool) -> None:
    assert Failover(at(ROOT, pinned), at(A, 9), end=at(ROOT, 5)).has_lost_entries == is_lost


# The listed changes, the origin of a pin of 8 entries, the seen origin, and the lost seqs.
LOSSES: dict[str, tuple[list[Change], str, str, range]] = {
    "a ledger that admits no restore has forked": ([], ROOT, A, range(0)),
    "a restore loses what it did not keep": ([restore(ROOT, 5, A)], ROOT, A, range(5, 8)),
    "a restore that kept the pin excuses nothing": ([restore(ROOT, 8, A)], ROOT, A, range(0)),
    "the shortest of two restores counts": (
        [restore(ROOT, 5, A), restore(A, 3, AB)],
        ROOT,
        AB,
        range(3, 8),
    ),
    "a restore before the pin does not count": (
        [restore(ROOT, 2, A), restore(A, 5, AB)],
        A,
        AB,
        range(5, 8),
    ),
    "siblings share what both have kept": (
        [restore(ROOT, 2, A), restore(ROOT, 5, B)],
        A,
        B,
        range(2, 8),
    ),
    "an unlisted restore may have lost everything": ([restore(A, 8, AB)], ROOT, AB, range(8)),
    "another ledger's backup excuses nothing": ([restore("other", 5, A)], ROOT, A, range(0)),
}


@pytest.mark.parametrize("name", LOSSES)
def test_loss(name: str) -> None:
    changes, pinned, seen, want = LOSSES[name]
    assert find_lost_seqs(changes, at(pinned, 8), seen) == want


@pytest.mark.parametrize(
    ("origin", "size", "replaces_pin", "vouches_for_pin"),
    [
        (A, 4, False, False),
        (A, 5, False, True),
        (A, 6, True, True),
        (AB, 4, False, False),
        (AB, 5, True, True),
        (ROOT, 5, False, False),
    ],
)
def test_order_of_checkpoints(
    origin: str, size: int, replaces_pin: bool, vouches_for_pin: bool
) -> None:
    other, pin = at(origin, size), at(A, 5)
    assert (is_newer(other, pin), covers(other, pin)) == (replaces_pin, vouches_for_pin)


# All clients share these tables.
REREAD = json.loads((Path(__file__).parents[2] / "testdata/reread.json").read_bytes())


@pytest.mark.parametrize("case", REREAD["stored_pin"], ids=lambda case: case["name"])
def test_stored_pin(case: dict[str, Any]) -> None:
    own = Lineage(case["own"], frozenset(case["own_accepted"]))
    stored = Lineage(case["stored"], frozenset(case["stored_accepted"]))
    assert judge_stored_pin(own, stored) == case["want"]


@pytest.mark.parametrize("case", REREAD["put_back"], ids=lambda case: case["name"])
def test_put_back(case: dict[str, Any]) -> None:
    found, saved = at(case["found"], case["found_size"]), at(case["saved"], case["saved_size"])
    assert is_put_back(found, saved) == case["want"]


@pytest.mark.parametrize("case", REREAD["retired_key"], ids=lambda case: case["name"])
def test_retired_key(case: dict[str, Any]) -> None:
    owner = Ledger(case["key"], "")
    signer = owner if case["signed_pin"] else Ledger(case["pin"], "")
    pin = Checkpoint(case["pin"], 1, b"", "body\n\n" + signer.sign("body\n"))
    key = parse_verifier(owner.verifier)
    assert is_retired(key, pin, [key] if case["replaced"] else []) == case["want"]
