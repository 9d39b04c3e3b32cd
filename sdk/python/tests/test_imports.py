"""Lazy imports keep the start short, and change nothing else."""

import inspect
import subprocess
import sys
import typing
from collections.abc import Generator

import scribe_ledger
from scribe_ledger import AsyncClient, Client, Tenant
from scribe_ledger.testing import Node

UNNEEDED_LIBRARIES = "asyncio", "concurrent.futures", "cryptography.x509", "decimal", "subprocess"
UNNEEDED_MODULES = (
    "_accounts",
    "_evidence",
    "_expiry",
    "_expression",
    "_offline",
    "_posted",
    "_proofs.query",
    "_query_pages",
    "_statefile",
    "_statement",
    "_tenants",
    "_transfer_parser",
    "_transfer_records",
    "_watch",
    "_watchdog",
    "_write_checks",
    "_writes",
)


def run_program(program: str, node: Node) -> str:
    """Run a program that has a verifying `client`, and return its output."""
    start = "import os, sys, scribe_ledger\n"
    start += "client = scribe_ledger.Client(sys.argv[1], verify=sys.argv[2])\n"
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", start + program]
    command += [node.url, node.verifier_key]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert (result.returncode, result.stderr) == (0, "")
    return result.stdout


def test_verified_get_imports_only_what_it_needs(node: Node) -> None:
    with Client(node.url) as client:
        client.put("imports", "v")
    program = "assert client.get('imports').proven; client.close(); print(*sys.modules)"
    imported = set(run_program(program, node).split())
    unneeded = {*UNNEEDED_LIBRARIES, *(f"scribe_ledger.{name}" for name in UNNEEDED_MODULES)}
    assert imported & unneeded == set()

    # A fork imports everything, which shows that the names above exist.
    program = "if not os.fork(): os._exit(0)\nos.wait(); print(*sys.modules)"
    assert unneeded - set(run_program(program, node).split()) == {"cryptography.x509"}


def test_fork_waits_for_the_import_of_another_thread(node: Node) -> None:
    program = """
import signal, threading, time
is_importing = threading.Event()

class SlowFinder:
    def find_spec(self, name, *_):
        if name == "scribe_ledger._write_checks":
            spec = sys.meta_path[-1].find_spec(name, scribe_ledger.__path__)
            execute = spec.loader.exec_module
            spec.loader.exec_module = lambda m: (is_importing.set(), time.sleep(0.5), execute(m))
            return spec

sys.meta_path.insert(0, SlowFinder())
writer = threading.Thread(target=client.put, args=("imports", "v"))
writer.start()
is_importing.wait()
if not os.fork():
    signal.alarm(60)
    client.put("imports", "v")
    os._exit(0)
writer.join()
print(os.wait()[1])
"""
    assert run_program(program, node) == "0\n"


def test_threads_make_their_first_calls_together(node: Node) -> None:
    program = """
import threading
sys.setswitchinterval(1e-5)
adds = [scribe_ledger.Add("imports/a", 1), scribe_ledger.Add("imports/b", -1)]
calls = 2 * [
    lambda: client.put("imports", "v"),
    lambda: client.transfer(os.urandom(8).hex(), adds),
    lambda: list(client.range("imports", filter="a == 1")),
    lambda: list(client.statement("imports/a")),
    lambda: client.transact(lambda tx: tx.put("imports", "v")),
    lambda: scribe_ledger.check_proof,
]
threads = [threading.Thread(target=call) for call in calls]
for thread in threads: thread.start()
for thread in threads: thread.join()
"""
    run_program(program, node)


def test_public_names_belong_to_the_package() -> None:
    modules = {getattr(scribe_ledger, name).__module__ for name in scribe_ledger.__all__}
    assert modules == {"scribe_ledger"}


def test_blocking_lists_have_the_signatures_of_the_asynchronous_ones() -> None:
    signature = inspect.signature(Client.range)
    assert signature.parameters == inspect.signature(AsyncClient.range).parameters
    assert Client.range.__doc__ == AsyncClient.range.__doc__
    assert inspect.signature(Client.tenants).return_annotation == Generator[Tenant]
    assert typing.get_type_hints(Client.tenants) == {"return": Generator[Tenant]}
