"""A running client whose key file or state file changes. Proxies play the ledger's members."""

import copy
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from test_origins import Ledger, visit

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem

OLD, NEW, RESTORED = "test", "test/0000000a", "test/0000000a/0000000b"


@pytest.fixture
def first() -> Iterator[Proxy]:
    with Proxy("") as proxy:
        yield proxy


@pytest.fixture
def second() -> Iterator[Proxy]:
    with Proxy("") as proxy:
        yield proxy


def read(client: scribe.Client) -> None:
    """Check the ledger's checkpoint with an empty list. Some ledgers have only one entry."""
    try:
        assert not list(client.entries(from_seq=2))
    except scribe.InconclusiveError as error:
        if "it has 1 entries" not in str(error):
            raise


def with_entries(ledger: Ledger, entries: str) -> Ledger:
    """Return a ledger with the same key."""
    other = copy.copy(ledger)
    other.leaves = Ledger(ledger.origin, entries).leaves
    return other


def serve_generation_1(proxy: Proxy, ledger: Ledger) -> None:
    proxy.handle = lambda call: Reply(200, ledger.serve(call).body, {"X-Scribe-Generation": "1"})


def sends_write_to_second(client: scribe.Client, first: Proxy, second: Proxy) -> bool:
    """Report whether a member of generation 0 gets a write while the other one is unavailable."""
    first.handle = lambda _: problem(503, "no_leader")
    second.handle = lambda call: problem(503, "no_leader") if call.method == "PUT" else Reply()
    with pytest.raises(scribe.UnavailableError):
        client.put("a", "1")
    return any(call.method == "PUT" for call in second.calls)


def test_only_the_key_of_a_restore_forgets_generations(
    first: Proxy, second: Proxy, tmp_path: Path
) -> None:
    old, new, file = Ledger(OLD, "a"), Ledger(NEW, "ab"), tmp_path / "key"
    new.succeed(old)
    serve_generation_1(first, new)
    file.write_text(old.verifier)
    urls = [first.url, second.url]
    with scribe.Client(urls, verify=file, attempts=1, prove_writes=False) as client:
        read(client)
        file.write_text(new.verifier)
        assert not sends_write_to_second(client, first, second)
        file.write_text(Ledger(RESTORED, "ab").verifier)
        assert sends_write_to_second(client, first, second)


def test_stored_key_of_a_restore_forgets_generations(
    first: Proxy, second: Proxy, tmp_path: Path
) -> None:
    ledger, restored = Ledger(NEW, "a"), Ledger(RESTORED, "ab")
    visit(first, ledger, ledger.verifier, tmp_path)
    urls = [first.url, second.url]
    state_file = tmp_path / "trust"
    with scribe.Client(urls, state_file=state_file, attempts=1, prove_writes=False) as client:
        visit(first, restored, restored.verifier, tmp_path)
        # The client accepts this checkpoint, and meets the new key only when it saves the pin.
        serve_generation_1(first, with_entries(ledger, "ab"))
        former = first.handle

        def serve(call: Call) -> Reply | None:
            if call.target.startswith("/v1/proof/consistency"):
                first.handle = restored.serve
            return former(call)

        first.handle = serve
        with suppress(scribe.InconclusiveError):
            read(client)
        assert sends_write_to_second(client, first, second)


@pytest.mark.parametrize("pinned", ["x", "ax"])
def test_accepted_loss_hides_no_fork(
    first: Proxy, tmp_path: Path, caplog: pytest.LogCaptureFixture, pinned: str
) -> None:
    old, new, file = Ledger(OLD, "a"), Ledger(NEW, "ab"), tmp_path / "trust"
    new.succeed(old)
    first.handle = with_entries(old, pinned).serve
    with scribe.Client(first.url, verify=old.verifier, state_file=file) as running:
        read(running)
        pin = running.pin
        assert pin
        file.unlink()
        first.handle = new.serve
        with scribe.Client(first.url, verify=old.verifier, state_file=file) as operator:
            operator.accept_loss()
        if pin.size > len(old.leaves):
            read(running)
            assert repr(pin.note) in caplog.text
        else:
            with pytest.raises(scribe.ForkError):
                read(running)
            assert running.pin == pin


def test_key_of_an_earlier_pin_stays_retired(first: Proxy, tmp_path: Path) -> None:
    lost, new, file = Ledger(OLD, "a"), Ledger(OLD, "ab"), tmp_path / "key"
    both = f"{lost.verifier}\n{new.verifier}\n"
    file.write_text(both)
    with scribe.Client(first.url, verify=file) as client:
        for ledger in lost, new:
            first.handle = ledger.serve
            read(client)
        for keys, signer in (new.verifier, Ledger(OLD, "ab")), (both, with_entries(lost, "ab")):
            file.write_text(keys)
            first.handle = signer.serve
            with pytest.raises(scribe.VerificationError):
                read(client)


@pytest.mark.parametrize(
    ("method", "status", "kind", "text", "rejections"),
    [
        ("PUT", 503, scribe.UnavailableError, "no endpoint served", 2),
        ("GET", 503, scribe.UnavailableError, "could not be asked", 2),
        ("GET", 401, scribe.ServerError, "unauthenticated", 1),
    ],
)
def test_stale_member_masks_no_error(
    first: Proxy,
    second: Proxy,
    method: str,
    status: int,
    kind: type[Exception],
    text: str,
    rejections: int,
) -> None:
    ledger = Ledger(OLD, "ab")
    rejection = problem(status, "unauthenticated" if status == 401 else "no_leader")

    def serve(call: Call) -> Reply:
        return rejection if call.method == method else ledger.serve(call)

    first.handle, second.handle = Ledger(OLD, "ab").serve, serve
    with scribe.Client([first.url, second.url], verify=ledger.verifier, attempts=2) as client:
        with pytest.raises(scribe.VerificationError):
            read(client)
        with pytest.raises(kind, match=text) as raised:
            client.put("a", "1", prove=True)
    assert "accept any loss" not in str(raised.value)
    assert sum(call.method == method for call in second.calls) == rejections
