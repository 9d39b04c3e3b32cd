"""A temporary ledger for tests. The pytest fixtures `scribe_node` and `ledger` use it."""

import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

__all__ = ["Node", "run_node"]

_START_TIMEOUT = 60
_URL = re.compile(r"^ +API +(\S+)/$", re.MULTILINE)
_VERIFIER_KEY = re.compile(r"[^\s\[\"]+\+[0-9a-f]{8}\+[A-Za-z0-9+/]{44}")


@dataclass(frozen=True)
class Node:
    """A running node: pass `url` and `verify=verifier_key` to a client."""

    url: str
    verifier_key: str


@contextmanager
def run_node(*flags: str) -> Generator[Node]:
    """Run a node with an empty ledger on free ports, and delete its data afterwards.

    The program is $TEST_SCRIBE_NODE, or scribe-node on the PATH. Flags are passed to it, and
    SCRIBE_ variables are not.
    """
    name = os.environ.get("TEST_SCRIBE_NODE") or "scribe-node"
    if not (program := shutil.which(name)):
        raise FileNotFoundError(
            f"cannot start a ledger: {name} was not found; put scribe-node on the PATH, or set "
            "TEST_SCRIBE_NODE to its path (make build writes it to .bin/scribe-node)"
        )
    environment = {k: v for k, v in os.environ.items() if not k.startswith("SCRIBE_")}
    with tempfile.TemporaryDirectory(prefix="scribe-") as directory:
        log = Path(directory, "log")
        command = [program, "--data-dir", str(Path(directory, "data"))]
        command += ["--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0", *flags]
        with log.open("wb") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output, env=environment)
        try:
            yield _wait_until_signing(process, log)
        finally:
            process.kill()
            process.wait()


def _wait_until_signing(process: subprocess.Popen[bytes], log: Path) -> Node:
    """Read the address and the key from the node's own output, which needs no credentials."""
    deadline = time.monotonic() + _START_TIMEOUT
    while True:
        has_failed = process.poll() is not None or time.monotonic() > deadline
        output = log.read_text(errors="replace")
        if has_failed:
            raise RuntimeError(f"scribe-node did not start:\n{output}")
        if (url := _URL.search(output)) and (key := _VERIFIER_KEY.search(output)):
            return Node(url[1], key[0])
        time.sleep(0.005)
