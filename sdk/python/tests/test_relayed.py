"""The search with a dishonest relay calls every method whose result is verified."""

import re
from pathlib import Path

from relayed import COVERED_METHODS, RelayedCall
from scribe_ledger import AsyncClient, Client

CALL_GO = Path(__file__).parents[3] / "internal/test/dishonest/call.go"

# The other public methods, by the reason why the search does not call them.
UNVERIFIED_METHODS = {
    "sends no request of its own, or only changes what the client trusts": (
        "accept_loss aclose close pin"
    ),
    "returns the server's claim, as its docstring says": (
        "describe_subject indexes subjects tenant tenants uncovered unit"
    ),
    "is an operator's request, whose response has no proof": (
        "add_index close_tenant create_tenant drop_index expire hold hold_tenant issue_access_key "
        "rebuild_index release release_tenant resume_expiry revoke_access_key set_retention"
    ),
    "differs from the covered freeze_account only in its state": "close_account reopen_account",
    "shares the proofs of the covered transfer, and test_hold_steps.py alters its requests": (
        "increase sweep"
    ),
    "only combines the reads of the covered history and statement": "open_holds posted_statement",
    "only calls the covered method history, for keys that are the server's claim": (
        "plaintext_versions"
    ),
}


def list_public(cls: type) -> set[str]:
    return {name for name in dir(cls) if not name.startswith("_")}


def test_every_method_is_covered_or_unverified() -> None:
    covered = [name for names in COVERED_METHODS.values() for name in names]
    unverified = [name for names in UNVERIFIED_METHODS.values() for name in names.split()]
    assert sorted(covered + unverified) == sorted(list_public(Client) | list_public(AsyncClient))


def test_the_driver_serves_every_library_op() -> None:
    source = CALL_GO.read_text("utf-8")
    ops = dict(re.findall(r'(\w+) +Op = "(\w+)"', source))
    [listed] = re.findall(r"var LibraryOps = \[\]Op\{(.*?)\}", source, re.DOTALL)
    assert set(COVERED_METHODS) == {ops[name] for name in re.findall(r"\w+", listed)}
    assert all(hasattr(RelayedCall, f"_{op}") for op in COVERED_METHODS)
