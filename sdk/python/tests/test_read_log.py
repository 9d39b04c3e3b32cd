"""A node that cannot write its read log is unavailable for reads, and still takes proven writes."""

import json
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from scribe_ledger import Add, Client, Transfer, UnavailableError
from scribe_ledger.testing import run_node


def wait_until(is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not is_done():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def can_read(client: Client) -> bool:
    try:
        client.get("k")
    except UnavailableError:
        return False
    return True


@pytest.mark.parametrize("signed", [False, True])
def test_unwritable_read_log(tmp_path: Path, signed: bool) -> None:
    log, config = tmp_path / "reads.log", tmp_path / "scribe.toml"
    config.write_text(f"[access]\nread_log_file = '{log}'\n")
    payment = Transfer("payments/1", [Add("a", -5), Add("b", 5)])
    with (
        run_node("--config", str(config)) as node,
        Client(node.url, verify=node.verifier_key, signed_answers=signed, attempts=1) as client,
    ):
        seq = client.put("k", "v").seq
        log.unlink()
        log.mkdir()
        wait_until(lambda: not can_read(client))
        with pytest.raises(UnavailableError):
            list(client.range("k"))
        assert client.transfer_many([payment])[0].outcome == "applied"
        assert client.transfer_many([payment])[0].outcome == "unknown"

        log.rmdir()
        wait_until(lambda: can_read(client))
        assert client.transfer_many([payment])[0].outcome == "applied_before"
        assert json.loads(log.read_text().splitlines()[0])["seqs"] == [[seq, seq]]
