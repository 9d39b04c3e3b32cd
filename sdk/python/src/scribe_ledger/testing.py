"""A temporary ledger for tests. The pytest fixtures `scribe_node` and `ledger` use it."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from base64 import b64encode
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import httpx

from ._encoding import FileName
from ._wire import parse_problem

__all__ = ["Node", "run_node"]

_START_TIMEOUT = 60
_URL = re.compile(r"^ +API +(\S+)/$", re.MULTILINE)
_VERIFIER_KEY = re.compile(r"[^\s\[\"]+\+[0-9a-f]{8}\+[A-Za-z0-9+/]{44}")
_CHOOSES_MASTER_KEY = re.compile(r"--?(master-key-file|master-key-command|config)(=|$)")
# The nodes of one process share the key, so that one can join or restore the ledger of another.
_MASTER_KEY = b64encode(os.urandom(32))

type _Fields = Mapping[str, Any]
type _Book = FileName | _Fields


@dataclass(frozen=True)
class Node:
    """A running node: pass `url` and `verify=verifier_key` to a client.

    `access_keys` has the secret of each access key that `run_node` has created, by its name.
    """

    url: str
    verifier_key: str
    access_keys: Mapping[str, str] = field(default_factory=dict, repr=False, compare=False)


@contextmanager
def run_node(
    *flags: str,
    rules: _Book | Sequence[_Book] = (),
    access_keys: Mapping[str, _Fields] | None = None,
    erasure: bool = True,
) -> Generator[Node]:
    """Run a node with an empty ledger on free ports, and delete its data afterwards.

    The program is $TEST_SCRIBE_NODE, or scribe-node on the PATH. Flags are passed to it, and
    SCRIBE_ variables are not.

    Args:
        rules: The account rules of a book, as a file or a dict, or a list of those. The node
            decides each book.
        access_keys: Protects the ledger. It maps each name to the other fields of a request to
            POST /v1/admin/keys, such as {"role": "writer"}. An access key "admin" is added last.
        erasure: Gives the node a master key, so that it accepts subjects. It has no effect if the
            flags name a master key or a configuration file.

    Raises:
        ServerError: The node has rejected the rules or an access key.
    """
    environment = {k: v for k, v in os.environ.items() if not k.startswith("SCRIBE_")}
    with tempfile.TemporaryDirectory(prefix="scribe-") as directory:
        log = Path(directory, "log")
        command = [_find_program(), "--data-dir", str(Path(directory, "data"))]
        command += ["--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0", *flags]
        if erasure and not any(map(_CHOOSES_MASTER_KEY.match, flags)):
            master_key = Path(directory, "master.key")
            master_key.touch(0o600)
            master_key.write_bytes(_MASTER_KEY)
            command += ["--master-key-file", str(master_key)]

        with log.open("wb") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output, env=environment)
        try:
            node = _wait_until_signing(process, log)
            secrets = {} if access_keys is None else _add_access_keys(node, access_keys)
            node = replace(node, access_keys=secrets)
            _set_rules(node, rules)
            yield node
        finally:
            process.kill()
            process.wait()


def _find_program() -> str:
    name = os.environ.get("TEST_SCRIBE_NODE") or "scribe-node"
    program = shutil.which(name)
    if not program:
        raise FileNotFoundError(
            f"cannot start a ledger: {name} was not found; put scribe-node on the PATH, or set "
            "TEST_SCRIBE_NODE to its path (make build writes it to .bin/scribe-node)"
        )
    return program


def _add_access_keys(node: Node, access_keys: Mapping[str, _Fields]) -> dict[str, str]:
    def add(name: str, fields: _Fields, admin: str | None) -> str:
        body = json.dumps({**fields, "name": name}).encode()
        return str(_send(node, "POST", "/v1/admin/keys", body, admin).json()["key"])

    admin = add("admin", {"role": "admin"}, None)
    secrets = {name: add(name, fields, admin) for name, fields in access_keys.items()}
    return secrets | {"admin": admin}


def _set_rules(node: Node, rules: _Book | Sequence[_Book]) -> None:
    books = [rules] if isinstance(rules, str | os.PathLike | Mapping) else rules
    for book in books:
        body = (
            json.dumps(dict(book)).encode()
            if isinstance(book, Mapping)
            else Path(book).read_bytes()
        )
        _send(node, "PUT", "/v1/accounts?new_book=node", body, node.access_keys.get("admin"))


def _send(node: Node, method: str, path: str, body: bytes, admin: str | None) -> httpx.Response:
    headers = {"Content-Type": "application/json"}
    if admin:
        headers["Authorization"] = f"Bearer {admin}"

    response = httpx.request(
        method,
        node.url + path,
        content=body,
        headers=headers,
        timeout=_START_TIMEOUT,
        trust_env=False,
    )
    if not response.is_success:
        raise parse_problem(response.status_code, response.headers, response.text)
    return response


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
