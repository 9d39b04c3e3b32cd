"""Runs application.py in real frameworks, against a node with TLS: `make test-frameworks`."""

import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Generator, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx
import pytest

from scribe_ledger import Client
from scribe_ledger.testing import Node, run_node
from test_access import write_certificate
from test_docs import GUIDE, code_blocks

NAMES = list("abcde")  # A worker is replaced after two, so the last one ends with its server.
TIMEOUT = 120

GUNICORN = "gunicorn application --bind fd://{fd} --max-requests 2"
UWSGI = "pyuwsgi --module application --http-socket fd://{fd} --master --die-on-term"


@pytest.fixture
def environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Lets the test's processes find the frameworks and the application."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parent), prepend=os.pathsep)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)


@pytest.fixture
def client(environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    """A client of an empty ledger, which the test's processes find in their environment."""
    write_certificate(tmp_path / "node", "node")
    with run_node("--tls-cert-file=node.pem", "--tls-key-file=node.key") as node:
        monkeypatch.setenv("LEDGER_URL", node.url)
        monkeypatch.setenv("LEDGER_KEY", node.verifier_key)
        monkeypatch.setenv("LEDGER_CA", "node.pem")
        with Client(node.url, ca_file="node.pem") as client:
            yield client


@contextmanager
def running(command: str, *descriptors: int) -> Generator[None]:
    """Run a server, and stop it as a service manager does."""
    with subprocess.Popen(command.split(), pass_fds=descriptors, start_new_session=True) as server:
        try:
            yield
            server.terminate()
            server.wait(TIMEOUT)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)


def run_script(script: str) -> None:
    subprocess.run([sys.executable, "-c", script], check=True, timeout=TIMEOUT)


def assert_runs_quietly(script: str) -> None:
    command = [sys.executable, "-W", "ignore", "-c", script]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert (ended.returncode, ended.stderr) == (0, "")


def list_names(client: Client, prefix: str) -> list[str]:
    return [entry.key.removeprefix(prefix) for entry in client.range(prefix)]


def test_celery(client: Client) -> None:
    Path("queue").mkdir()
    run_script(f"import jobs\nfor name in {NAMES}: jobs.record.delay(name)")
    worker = "celery -A jobs worker -c 1 --max-tasks-per-child 2 --prefetch-multiplier 10"
    with running(f"{worker} --without-gossip --without-mingle --without-heartbeat"):
        deadline = time.monotonic() + TIMEOUT
        while list_names(client, "done/") != NAMES:
            assert time.monotonic() < deadline, "the tasks did not finish"
            time.sleep(0.1)
    assert list_names(client, "events/") == NAMES


def test_billiard(client: Client) -> None:
    run_script(f"""
import application, billiard
pool = billiard.Pool(1, maxtasksperchild=2)
for name in {NAMES}: pool.apply(application.record, [name])
pool.close()
pool.join()
""")
    assert list_names(client, "events/") == NAMES


@pytest.mark.parametrize(
    "command",
    [f"{GUNICORN} --preload", f"{GUNICORN} --preload -k gevent", f"{GUNICORN} -k gevent", UWSGI],
)
def test_wsgi_server(client: Client, command: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        with running(command.format(fd=listener.fileno()), listener.fileno()):
            for name in NAMES:
                httpx.get(f"{url}/?{name}", timeout=TIMEOUT, trust_env=False).raise_for_status()
    assert list_names(client, "events/") == NAMES


@pytest.mark.parametrize(
    "command",
    [
        "uvicorn shop:app --fd {fd}",
        "gunicorn shop:app --bind fd://{fd} -k uvicorn.workers.UvicornWorker",
    ],
)
@pytest.mark.usefixtures("environment")
def test_lifespan_of_the_guide(scribe_node: Node, ledger: Client, command: str) -> None:
    [example] = [block for block in code_blocks(GUIDE, "python") if "fastapi" in block]
    example = example.replace("http://127.0.0.1:8001", scribe_node.url)
    # The timer must not do the work of the lifespan.
    assert "writer()" in example
    example = example.replace("writer()", "writer(flush_interval=None)")
    Path("shop.py").write_text(example)
    Path("ledger.pub").write_text(scribe_node.verifier_key)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/events"
        with running(command.format(fd=listener.fileno()), listener.fileno()):
            for name in NAMES:
                httpx.post(f"{url}/{name}", timeout=TIMEOUT, trust_env=False).raise_for_status()
            assert list_names(ledger, "events/") == []

    assert list_names(ledger, "events/") == NAMES


def test_failover_after_late_patching(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as hanging:
        monkeypatch.setenv(
            "LEDGER_URL", f"http://127.0.0.1:{hanging.getsockname()[1]}", prepend=","
        )
        run_script("""
import application, gevent.monkey
gevent.monkey.patch_all()
application.record("a")
""")
    assert list_names(client, "events/") == ["a"]


@pytest.mark.parametrize("before", ["pass", "put('early'); events.flush()", "put('early')"])
def test_writer_after_late_patching(client: Client, before: str) -> None:
    """The timer flushes while the program writes, and no fork has renewed the writer."""
    script = f"""
import application, gevent.monkey, time
events = application.ledger.writer(flush_interval=0.02)
put = lambda name: events.put(f"events/{{name}}", "")
{before}
gevent.monkey.patch_all()
for i in range(300):
    put(i)
    if i % 50 == 49: events.flush()
    time.sleep(0.002)
"""
    assert_runs_quietly(script)
    assert set(list_names(client, "events/")) - {"early"} == {str(i) for i in range(300)}


@pytest.mark.parametrize(
    "start",
    [
        pytest.param("application.ledger.writer(flush_interval=1).put('early', '')", id="timer"),
        pytest.param("application.ledger.put('early', '')", id="watchdog"),
    ],
)
def test_thread_ends_quietly_after_late_patching(
    client: Client, monkeypatch: pytest.MonkeyPatch, start: str
) -> None:
    """The script finds the threads in /proc, because `threading` loses track of them."""
    # A client has a watchdog only if it has several endpoints.
    monkeypatch.setenv("LEDGER_URL", os.environ["LEDGER_URL"], prepend=",")

    script = f"""
import application, gevent.monkey, os, time
threads = lambda: set(os.listdir("/proc/self/task"))
before = threads()
{start}
started = threads() - before
gevent.monkey.patch_all()
while started & threads():
    time.sleep(0.01)
"""
    assert_runs_quietly(script)
    assert client.get("early") is not None


def test_late_patching_replaces_blocking_connections(client: Client) -> None:
    run_script("""
import application, gevent.monkey, signal
signal.alarm(20)
application.ledger.put("early", "")
gevent.monkey.patch_all()
gevent.spawn_later(0.5, application.ledger.put, "late", "")
next(application.ledger.watch("late", from_seq=0))
""")
