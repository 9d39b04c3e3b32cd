"""Writers inside logging handlers, and writers whose event loop ends."""

import asyncio
import gc
import logging
import re
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from logging.handlers import QueueHandler, QueueListener
from pathlib import Path
from queue import Queue
from typing import Any

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem, url_of
from scribe_ledger import AsyncClient, Client, LogHandler, _log_handler
from scribe_ledger.testing import Node

PATIENCE = 60  # seconds; only a failing test waits that long
SHOP = logging.getLogger("shop")


class CallingHandler(logging.Handler):
    def __init__(self, function: Callable[[logging.LogRecord], object]) -> None:
        super().__init__()
        self._function = function

    def emit(self, record: logging.LogRecord) -> None:
        self._function(record)


class Outage:
    """Rejects a proxy's requests until it ends."""

    def __init__(self, proxy: Proxy) -> None:
        self._proxy = proxy
        self._rejections = threading.Semaphore(0)
        proxy.handle = self._reject

    def _reject(self, _: Call) -> Reply:
        self._rejections.release()
        return problem(503, "no_leader")

    def await_rejections(self, count: int) -> None:
        for _ in range(count):
            assert self._rejections.acquire(timeout=PATIENCE)

    def end(self) -> None:
        self._proxy.handle = Call.forward


@contextmanager
def installed(handler: logging.Handler) -> Generator[None]:
    """Give a handler every record of every logger."""
    root = logging.getLogger()
    level = root.level
    root.addHandler(handler)
    root.setLevel(logging.DEBUG)
    try:
        yield
    finally:
        root.removeHandler(handler)
        root.setLevel(level)
        handler.close()


def read_messages(node: Node, prefix: str) -> list[str]:
    with Client(node.url) as client:
        return [entry.json()["message"] for entry in client.entries(prefix)]


def await_entries(node: Node, prefix: str, count: int) -> None:
    with Client(node.url) as client, scribe.deadline(PATIENCE):
        assert len(list(client.watch(prefix, from_seq=0, limit=count))) == count


def run_script(script: str) -> str:
    command = [sys.executable, "-c", script]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=True)
    return ended.stderr


@pytest.fixture(autouse=True)
def short_interval(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_log_handler, "_FLUSH_INTERVAL", 0.01)


def test_only_one_module_has_a_logger() -> None:
    """Any other could log under a lock."""
    sources = Path(scribe.__file__).parent.rglob("*.py")
    logs = re.compile(r"getLogger|import warnings|logging\.(debug|info|warning|error|exception)\(")
    assert [file.name for file in sources if logs.search(file.read_text("utf-8"))] == ["_log.py"]


def test_handler_stores_only_the_records_of_others(node: Node, prefix: str) -> None:
    with Client(node.url, verify=node.verifier_key) as client:
        with installed(LogHandler(client, prefix)):
            for name in "scribe_ledger", "httpx", "httpcore.http11", "httpxyz":
                logging.getLogger(name).warning("from %s", name)
            SHOP.info("file %s", "\udcff")

        first, second = (entry.json() for entry in client.entries(prefix))
    assert first | {"time": ""} == {
        "time": "",
        "level": "WARNING",
        "logger": "httpxyz",
        "message": "from httpxyz",
    }
    assert second["message"] == "file \udcff"


def test_handler_needs_a_blocking_client() -> None:
    client: Any = AsyncClient()
    with pytest.raises(TypeError, match="needs a Client"):
        LogHandler(client, "log/")


def test_handler_does_not_wait_for_a_request(node: Node, proxy: Proxy, prefix: str) -> None:
    has_begun, may_end = threading.Event(), threading.Event()

    def hang(call: Call) -> Reply:
        has_begun.set()
        assert may_end.wait(PATIENCE)
        return call.forward()

    proxy.handle = hang
    with Client(proxy.url, timeout=600) as client, installed(LogHandler(client, prefix)):
        SHOP.info("first")
        assert has_begun.wait(PATIENCE)
        SHOP.info("second")
        may_end.set()
        await_entries(node, prefix, 2)
    assert len(proxy.calls) == 2


def test_handler_drops_records_only_if_full_during_an_outage(
    node: Node,
    proxy: Proxy,
    prefix: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(_log_handler, "_FLUSH_INTERVAL", 3600)
    monkeypatch.setattr(_log_handler, "_MAX_WAITING_BYTES", 150)  # one record
    with Client(proxy.url, attempts=1) as client, installed(LogHandler(client, prefix)):
        for message in "abc":
            SHOP.info(message)
        assert capsys.readouterr().err == ""

        outage = Outage(proxy)
        for message in "de":
            SHOP.info(message)
        outage.end()

    assert read_messages(node, prefix) == list("abcd")
    printed = capsys.readouterr().err
    assert printed.count("a writer cannot flush") == 1
    assert "the handler's buffer is full" in printed
    assert re.findall("Message: (.*)", printed) == ["'e'"]


def test_handler_prints_a_rejection(
    proxy: Proxy, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(_log_handler, "_FLUSH_INTERVAL", 3600)
    proxy.handle = lambda _: problem(413, "too_large")
    with Client(proxy.url) as client, installed(LogHandler(client, "log/")):
        SHOP.info("rejected")
    assert "a LogHandler has lost records: cannot put 'log/" in capsys.readouterr().err


def test_handler_survives_dict_config_fork_and_exit(node: Node, prefix: str) -> None:
    script = f"""
import logging.config, os, scribe_ledger, warnings
warnings.filterwarnings("ignore", "This process .* is multi-threaded")  # The timer is a thread.
ledger = scribe_ledger.Client({node.url!r})
handler = {{"class": "scribe_ledger.LogHandler", "client": ledger, "prefix": {prefix!r}}}
root = {{"handlers": ["ledger"], "level": "DEBUG"}}
logging.config.dictConfig({{"version": 1, "handlers": {{"ledger": handler}}, "root": root}})
logging.info("configured")
logging.config.dictConfig({{"version": 1}})
logging.info("closed")
if not os.fork():
    logging.info("child")
    os._exit(0)
os.wait()
logging.info("last")
"""
    assert run_script(script) == ""
    assert sorted(read_messages(node, prefix)) == ["child", "closed", "configured", "last"]


@pytest.mark.parametrize("handler", ["scribe_ledger.LogHandler(client, 'log/')", "Own()"])
def test_logging_shutdown_gives_up_with_the_final_flush(handler: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        script = f"""
import logging, scribe_ledger
scribe_ledger._writer._EXIT_SECONDS = 0.1
client = scribe_ledger.Client({url_of(silent)!r}, timeout=600)
writer = client.writer()
class Own(logging.Handler):
    def emit(self, record): writer.put("k", "")
    def flush(self): writer.flush()
logging.basicConfig(handlers=[{handler}])
logging.error("lost")
"""
        assert run_script(script).count("failed at exit with 1 unconfirmed writes") == 1


def test_requests_cause_no_records(node: Node, prefix: str) -> None:
    async def use_asyncio() -> None:
        async with AsyncClient(node.url) as client:
            await client.put(prefix, "")

    names: set[str] = set()
    with installed(CallingHandler(lambda record: names.add(record.name))):
        with Client(node.url) as client:
            client.put(prefix, "")
        asyncio.run(use_asyncio())
        assert names <= {"asyncio"}

        httpx.get(f"{node.url}/livez", trust_env=False)
        assert "httpcore.http11" in names


def test_flush_needs_no_lock_of_the_logging_module(node: Node, prefix: str) -> None:
    """`dictConfig` holds that lock while it waits for a handler, which may wait for the writer."""
    gc.collect()  # Freeing the handler of an earlier test takes the lock too.
    logging.getLogger().setLevel(logging.WARNING)  # Each logger now has to look up its level.
    with Client(node.url) as client, ThreadPoolExecutor(1) as pool:
        writer = client.writer(flush_interval=None)
        writer.put(prefix, "")
        with vars(logging)["_lock"]:
            pool.submit(writer.flush).result(PATIENCE)


def test_own_handler_outlasts_an_outage(
    node: Node,
    proxy: Proxy,
    prefix: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    buffered: list[str] = []
    started: list[str] = []
    start = threading.Thread.start

    def record_start(thread: threading.Thread) -> None:
        started.append(thread.name)
        start(thread)

    def put(record: logging.LogRecord) -> None:
        with suppress(scribe.UnavailableError):
            writer.put(f"{prefix}{len(buffered)}", json={"message": record.getMessage()})
            buffered.append(record.getMessage())

    monkeypatch.setattr(threading.Thread, "start", record_start)
    outage = Outage(proxy)
    with Client(proxy.url, attempts=1) as client, installed(CallingHandler(put)):
        writer = client.writer(flush_interval=0.01)
        for _ in range(5):
            SHOP.info("order")
            outage.await_rejections(3)
        outage.end()
        await_entries(node, prefix, len(buffered))

    assert set(read_messages(node, prefix)) == {"order"}
    assert started.count("scribe-timer") == 1
    assert capsys.readouterr().err.count("a writer cannot flush") == 1


@pytest.mark.parametrize("cause", ["hint", "outage"])
def test_writer_warns_without_its_lock(proxy: Proxy, prefix: str, cause: str) -> None:
    def add_hint(call: Call) -> Reply:
        reply = call.forward()
        reply.headers["X-Scribe-Hint"] = "advice"
        return reply

    def flush_in_another_thread(_: logging.LogRecord) -> None:
        proxy.handle = Call.forward
        pool.submit(writer.flush).result(PATIENCE)
        has_flushed.set()

    has_flushed = threading.Event()
    proxy.handle = add_hint if cause == "hint" else lambda _: problem(503, "no_leader")
    with (
        Client(proxy.url, attempts=1) as client,
        ThreadPoolExecutor(1) as pool,
        installed(CallingHandler(flush_in_another_thread)),
    ):
        writer = client.writer(flush_interval=0.01)
        writer.put(prefix, "")
        assert has_flushed.wait(PATIENCE)


def instrument(monkeypatch: pytest.MonkeyPatch, hook: Callable[[], object]) -> None:
    """Call a function before each blocking request, as the instrumentation of httpx does."""
    send = httpx.HTTPTransport.handle_request

    def send_with_hook(transport: httpx.HTTPTransport, request: httpx.Request) -> httpx.Response:
        if request.method == "POST":
            hook()
        return send(transport, request)

    monkeypatch.setattr(httpx.HTTPTransport, "handle_request", send_with_hook)


def create_handler(kind: str, client: Client, prefix: str) -> logging.Handler:
    if kind == "shipped":
        return LogHandler(client, prefix)

    def put(record: logging.LogRecord) -> None:
        writer.put(f"{prefix}{record.created:f}", json={"message": record.getMessage()})

    writer = client.writer(flush_interval=0.01)
    return CallingHandler(put)


@pytest.mark.parametrize("kind", ["shipped", "own"])
def test_request_that_logs_neither_waits_for_its_handler_nor_feeds_it(
    node: Node, prefix: str, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    has_logged = threading.Event()

    def log() -> None:
        SHOP.info("request")
        has_logged.set()

    instrument(monkeypatch, log)
    seen: list[str] = []
    other = CallingHandler(lambda record: seen.append(record.getMessage()))
    with Client(node.url) as client:
        handler = create_handler(kind, client, prefix)
        with installed(handler), installed(other):
            assert handler.lock
            with handler.lock:  # A thread that waits for a full writer holds it too.
                SHOP.info("order")
                assert has_logged.wait(PATIENCE)

    assert read_messages(node, prefix) == ["order"]
    assert sorted(seen) == ["order", "request"]


@pytest.mark.parametrize("kind", ["shipped", "own"])
def test_request_that_logs_does_not_feed_a_handler_behind_a_queue(
    node: Node, prefix: str, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    has_logged = threading.Event()

    def log() -> None:
        SHOP.info("request")
        has_logged.set()

    instrument(monkeypatch, log)
    seen: list[str] = []
    other = CallingHandler(lambda record: seen.append(record.getMessage()))
    records: Queue[logging.LogRecord] = Queue()
    with Client(node.url) as client:
        listener = QueueListener(records, create_handler(kind, client, prefix), other)
        listener.start()
        with installed(QueueHandler(records)):
            SHOP.info("order")
            assert has_logged.wait(PATIENCE)
        listener.stop()

    assert read_messages(node, prefix) == ["order"]
    assert sorted(seen) == ["order", "request"]


@pytest.mark.parametrize("kind", ["shipped", "own"])
def test_signal_handler_can_log_during_a_request(
    node: Node, prefix: str, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    def interrupt_once() -> None:
        if signals:
            signal.raise_signal(signals.pop())

    signals = [signal.SIGTERM]
    instrument(monkeypatch, interrupt_once)
    monkeypatch.setattr(_log_handler, "_FLUSH_INTERVAL", 3600)
    previous = signal.signal(signal.SIGTERM, lambda *_: SHOP.info("signal"))
    try:
        with Client(node.url) as client:
            writer = client.writer(flush_interval=None)
            own = CallingHandler(
                lambda record: writer.put(prefix + record.msg, json={"message": record.msg})
            )
            handler = own if kind == "own" else LogHandler(client, prefix)
            with installed(handler):
                SHOP.info("order")
                writer.flush()
                handler.flush()
    finally:
        signal.signal(signal.SIGTERM, previous)
    assert read_messages(node, prefix) == ["order", "signal"]


def test_first_record_gives_up_on_a_request_that_waits_for_its_handler(
    node: Node, prefix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    has_begun, may_end = threading.Event(), threading.Event()

    def hang() -> None:
        has_begun.set()
        assert may_end.wait(PATIENCE)

    instrument(monkeypatch, hang)
    monkeypatch.setattr("scribe_ledger._writer._FIRST_RECORD_SECONDS", 0.01)
    with Client(node.url) as client:
        writer = client.writer(flush_interval=0.01)
        writer.put(prefix, "")
        assert has_begun.wait(PATIENCE)
        handler = CallingHandler(lambda _: writer.put(prefix, ""))
        with installed(handler), pytest.raises(scribe.DeadlineExceededError):
            SHOP.info("order")
        may_end.set()


def test_asynchronous_request_can_use_its_writer(
    node: Node, prefix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    send = httpx.AsyncHTTPTransport.handle_async_request
    tasks: list[asyncio.Task[None]] = []

    async def send_with_hook(
        transport: httpx.AsyncHTTPTransport, request: httpx.Request
    ) -> httpx.Response:
        await writer.put(f"{prefix}1", json={"message": "awaited"})
        tasks.append(asyncio.create_task(writer.put(f"{prefix}2", json={"message": "task"})))
        with pytest.raises(RuntimeError, match="already flushing"):
            await writer.flush()
        return await send(transport, request)

    async def write() -> None:
        async with asyncio.timeout(PATIENCE):
            await writer.put(f"{prefix}0", json={"message": "order"})
            with monkeypatch.context() as patch:
                patch.setattr(httpx.AsyncHTTPTransport, "handle_async_request", send_with_hook)
                await writer.flush()
            await asyncio.gather(*tasks)
            assert writer._timer is None
            await client.aclose()

    client = AsyncClient(node.url)
    writer = client.writer(flush_interval=3600)
    asyncio.run(write())
    assert read_messages(node, prefix) == ["order", "awaited", "task"]


@pytest.mark.parametrize("interval", [None, 3600])
def test_end_of_the_loop_flushes(node: Node, prefix: str, interval: float | None) -> None:
    """As under a WSGI server, each request has its own loop, and several have a thread each."""
    client = AsyncClient(node.url, verify=node.verifier_key)
    writer = client.writer(flush_interval=interval)

    def serve(request: int) -> bool:
        asyncio.run(writer.put(f"{prefix}{request}", ""))
        return reader.get(f"{prefix}{request}") is not None

    with Client(node.url) as reader, ThreadPoolExecutor(4) as pool:
        assert all(pool.map(serve, range(12)))
    asyncio.run(client.aclose())


def test_loop_that_ends_in_an_outage_reports_it(
    node: Node, proxy: Proxy, prefix: str, caplog: pytest.LogCaptureFixture
) -> None:
    client = AsyncClient(proxy.url, attempts=1)
    writer = client.writer(flush_interval=None)
    outage = Outage(proxy)
    asyncio.run(writer.put(prefix + "a", json={"message": "a"}))
    assert "a writer cannot flush" in caplog.text

    outage.end()
    asyncio.run(writer.put(prefix + "b", json={"message": "b"}))
    assert read_messages(node, prefix) == ["a", "b"]
    asyncio.run(client.aclose())


def test_timer_outlives_a_loop_that_is_only_closed(node: Node, prefix: str, tmp_path: Path) -> None:
    client = AsyncClient(node.url, verify=node.verifier_key, state_file=tmp_path / "trust")
    writer = client.writer(flush_interval=0.01)
    loop = asyncio.new_event_loop()
    loop.run_until_complete(writer.put(prefix, bytes(2 << 20)))
    loop.close()

    await_entries(node, prefix, 1)
    asyncio.run(client.aclose())
