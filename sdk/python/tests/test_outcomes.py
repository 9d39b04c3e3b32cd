"""A write is applied once, and is reported as not applied only when that is known."""

import asyncio
import json
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem, url_of
from scribe_ledger import Add, AsyncClient, Client, OutcomeUnknownError
from scribe_ledger.testing import Node

AGE = "X-Scribe-Resend-Age"
RETENTION = "X-Scribe-Idempotency-Retention"
NDJSON = {"Content-Type": "application/x-ndjson"}
DAY = 24 * 3600

type Step = Callable[[Call], Reply | None]
type Write = Callable[[Client, str], object]

WRITES: dict[str, Write] = {
    "put": lambda client, key: client.put(key, "v"),
    "add": lambda client, key: client.add(key, 100),
    "caller's key": lambda client, key: client.add(key, 100, idempotency_key=key),
    "transaction": lambda client, key: client.transact(lambda tx: tx.add(key, 100)),
}
each_write = pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)


class WallClock:
    """Simulates a suspension that stops the monotonic clock."""

    def __init__(self) -> None:
        self.offset = 0.0
        self._read = time.time

    def __call__(self) -> float:
        return self._read() + self.offset

    def suspend_after(self, step: Step, seconds: float) -> Step:
        def suspend(call: Call) -> Reply | None:
            reply = step(call)
            self.offset += seconds
            return reply

        return suspend


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> WallClock:
    clock = WallClock()
    monkeypatch.setattr(time, "time", clock)
    return clock


@pytest.fixture
def plain(proxy: Proxy) -> Iterator[Client]:
    with Client(proxy.url, attempts=2) as client:
        yield client


def script(proxy: Proxy, *steps: Step) -> list[Call]:
    """Handle the next writes with steps, and forward the rest. Return the list of all writes."""
    writes: list[Call] = []

    def handle(call: Call) -> Reply | None:
        if call.method == "GET" or call.target.startswith(("/v1/proof", "/v1/read")):
            return call.forward()
        writes.append(call)
        return steps[len(writes) - 1](call) if len(writes) <= len(steps) else call.forward()

    proxy.handle = handle
    return writes


def lose(call: Call) -> None:
    call.forward()


def drop(_: Call) -> None:
    pass


def respond(reply: Reply) -> Step:
    return lambda _: reply


def reject_without_age(call: Call) -> Reply:
    is_late = call.headers.get(RETENTION, "").endswith(";needs-age")
    return problem(400, "bad_request") if is_late else call.forward()


def build_lines(*lines: dict[str, object]) -> Reply:
    return Reply(200, "".join(json.dumps(line) + "\n" for line in lines).encode(), NDJSON)


def list_keys(call: Call) -> list[str]:
    return [json.loads(line)["key"] for line in call.body.splitlines()]


def count_versions(client: Client, key: str) -> int:
    return len(list(client.history(key)))


def measure_remaining(error: scribe.ScribeError) -> timedelta:
    assert error.repeat_until
    return error.repeat_until - datetime.fromtimestamp(time.time(), UTC)


@each_write
@pytest.mark.parametrize("status", [303, 408, 499, 504])
def test_gateways_code_is_no_evidence(
    plain: Client, proxy: Proxy, prefix: str, write: Write, status: int
) -> None:
    def time_out(call: Call) -> Reply:
        call.forward()
        body = b'{"type":"https://gateway.example/timeout","code":"GATEWAY_TIMEOUT"}'
        return Reply(status, body, {"Content-Type": "application/problem+json"})

    script(proxy, time_out, time_out)
    with pytest.raises(OutcomeUnknownError, match=r"GATEWAY_TIMEOUT|redirects"):
        write(plain, prefix)
    assert count_versions(plain, prefix) == 1


def test_problem_without_a_type_keeps_its_code(plain: Client, proxy: Proxy) -> None:
    body = b'{"code":"precondition_failed","rejections":1}'
    script(proxy, respond(Reply(412, body, {"Content-Type": "application/problem+json"})))
    with pytest.raises(scribe.ConditionFailedError) as caught:
        plain.put("a", "b")

    assert not caught.value.final


def test_gateways_rejection_has_no_code_and_no_key(plain: Client, proxy: Proxy) -> None:
    body = b'{"type":"about:blank","code":"forbidden","detail":"blocked","rejections":1}'
    script(proxy, respond(Reply(403, body, {"Content-Type": "application/problem+json"})))
    with pytest.raises(scribe.ServerError, match="403: forbidden: blocked") as caught:
        plain.put("a", "b")

    error = caught.value
    assert (error.code, error.final) == ("", False)
    assert (error.idempotency_key, error.repeat_until) == (None, None)


@pytest.mark.parametrize(("key", "retention"), [(None, 600), ("mine", DAY)])
@pytest.mark.parametrize(
    ("last", "kind"),
    [
        (problem(503, "no_leader"), scribe.UnavailableError),
        (problem(403, "forbidden"), scribe.ForbiddenError),
        (None, OutcomeUnknownError),
    ],
)
def test_error_after_a_5xx_has_the_key(
    plain: Client,
    proxy: Proxy,
    clock: WallClock,
    key: str | None,
    retention: int,
    last: Reply | None,
    kind: type[scribe.ScribeError],
) -> None:
    began = time.time()
    first = clock.suspend_after(respond(problem(503, "no_leader")), 100)
    writes = script(proxy, first, lambda _: last)
    with pytest.raises(kind) as caught:
        plain.add("a", 1, idempotency_key=key)

    error = caught.value
    assert error.idempotency_key == writes[0].headers["Idempotency-Key"]
    assert error.repeat_until
    assert began - 1 <= error.repeat_until.timestamp() - retention <= time.time() - 100
    assert AGE in writes[1].headers  # A proxy may have hidden an applied attempt.


@each_write
def test_resend_states_its_age(
    plain: Client, proxy: Proxy, clock: WallClock, prefix: str, write: Write
) -> None:
    writes = script(proxy, clock.suspend_after(lose, 100))
    write(plain, prefix)

    first, resend = writes
    assert AGE not in first.headers
    assert int(resend.headers[AGE]) >= 100_000
    assert resend.headers.get(RETENTION) == first.headers.get(RETENTION)
    assert count_versions(plain, prefix) == 1


@each_write
def test_late_resend_stops_without_its_age(
    plain: Client, proxy: Proxy, clock: WallClock, prefix: str, write: Write
) -> None:
    writes = script(proxy, clock.suspend_after(lose, DAY), reject_without_age)
    with pytest.raises(OutcomeUnknownError, match="look at the ledger") as caught:
        write(plain, prefix)

    assert len(writes) == 2
    assert measure_remaining(caught.value) <= timedelta(0)


@each_write
def test_resend_after_a_503_states_its_age(
    plain: Client, proxy: Proxy, clock: WallClock, prefix: str, write: Write
) -> None:
    writes = script(proxy, clock.suspend_after(respond(problem(503, "no_leader")), 100))
    write(plain, prefix)
    assert int(writes[1].headers[AGE]) >= 100_000


def test_repeated_call_resends_under_the_first_retention(
    plain: Client, proxy: Proxy, clock: WallClock, prefix: str
) -> None:
    writes = script(proxy, lose, clock.suspend_after(drop, 300), clock.suspend_after(drop, 400))
    with pytest.raises(OutcomeUnknownError) as caught:
        plain.put(prefix, "v")

    plain.put(prefix, "v", idempotency_key=caught.value.idempotency_key)
    assert AGE not in writes[2].headers
    assert RETENTION not in writes[2].headers
    assert int(writes[3].headers[AGE]) >= 700_000
    assert writes[3].headers[RETENTION] == "600;needs-age"


def test_callers_new_call_has_no_age(
    plain: Client, proxy: Proxy, clock: WallClock, prefix: str
) -> None:
    writes = script(proxy, drop, clock.suspend_after(drop, DAY))
    with pytest.raises(OutcomeUnknownError):
        plain.put(prefix, "v", idempotency_key=prefix)

    plain.put(prefix, "v", idempotency_key=prefix)
    assert AGE not in writes[2].headers


@pytest.mark.parametrize("count", [1, 2])
def test_transfer_has_no_age(
    plain: Client, proxy: Proxy, clock: WallClock, prefix: str, count: int
) -> None:
    writes = script(proxy, clock.suspend_after(lose, DAY))
    adds = [Add(f"{prefix}a", -1), Add(f"{prefix}b", 1)]
    results = plain.transfer_many(scribe.Transfer(f"{prefix}{i}", adds) for i in range(count))

    assert [result.outcome for result in results] == ["applied"] * count
    assert not any(AGE in call.headers for call in writes)


@pytest.mark.parametrize("has_lost_age", [False, True])
def test_writer_reports_each_forgotten_operation(
    proxy: Proxy, node: Node, clock: WallClock, prefix: str, has_lost_age: bool
) -> None:
    forgotten = {"status": 504, "code": "outcome_unknown", "detail": "late", "forgotten": True}
    late = reject_without_age if has_lost_age else respond(build_lines(forgotten, forgotten))
    writes = script(proxy, clock.suspend_after(lose, 660), late)
    a, b, c = (prefix + name for name in "abc")
    with Client(proxy.url, verify=node.verifier_key, attempts=1) as client:
        writer = client.writer(flush_interval=None)
        writer.put(a, "v")
        writer.put(b, "v")
        with pytest.raises(OutcomeUnknownError):
            writer.flush()

        writer.put(c, "v")
        with pytest.raises(OutcomeUnknownError, match=f"look at the ledger.*{a}.*{b}") as caught:
            writer.flush()

        sent = [json.loads(line) for line in writes[0].body.splitlines()]
        assert caught.value.dropped == tuple((op["key"], op["idempotency_key"]) for op in sent)
        requests = [(list_keys(call), AGE in call.headers) for call in writes]
        assert requests == [([a, b], False), ([a, b], True), ([c], False)]
        assert [count_versions(client, key) for key in (a, b, c)] == [1, 1, 1]


@pytest.mark.parametrize("is_first_applied", [False, True])
def test_stream_that_ends_early(
    plain: Client, proxy: Proxy, prefix: str, is_first_applied: bool
) -> None:
    def end_early(call: Call) -> Reply:
        first = {"status": 503, "code": "no_leader", "detail": "none"}
        if is_first_applied:
            call.body = call.body.splitlines(keepends=True)[0]
            call.headers["Content-Length"] = str(len(call.body))
            first = json.loads(call.forward().body)
        return build_lines(first, {"status": 503, "code": "not_ready", "detail": "", "resume": 1})

    writes = script(proxy, end_early)
    with plain.writer(flush_interval=None) as writer:
        writer.put(f"{prefix}a", "v")
        writer.put(f"{prefix}b", "v")

    assert (AGE in writes[1].headers) == is_first_applied
    assert count_versions(plain, f"{prefix}a") == 1


def test_gateways_error_with_status_200_is_no_result(
    plain: Client, proxy: Proxy, prefix: str
) -> None:
    def replace_response(call: Call) -> Reply:
        call.forward()
        body = b'{"status":403,"code":"BLOCKED","detail":"by policy"}'
        return Reply(200, body, {"Content-Type": "application/json"})

    script(proxy, replace_response)
    with plain.writer(flush_interval=None) as writer:
        writer.put(prefix, "v")
    assert count_versions(plain, prefix) == 1


def test_413_after_a_broken_stream_is_no_evidence_about_its_first_lines() -> None:
    def serve(listener: socket.socket) -> None:
        with listener.accept()[0] as upload:
            upload.recv(1 << 16)
        with suppress(OSError):
            for status in 413, 403:  # for the recovery of the response, and for the resend
                with listener.accept()[0] as connection:
                    heads.append(connection.recv(1 << 16))
                    head = b"HTTP/1.1 %d No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
                    connection.sendall(head % status)
                    connection.makefile("rb").read()

    heads: list[bytes] = []
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        threading.Thread(target=serve, args=(listener,), daemon=True).start()
        with Client(url_of(listener), attempts=1) as client:
            writer = client.writer(flush_interval=None)
            writer.put("small", "v")
            writer.put("large", bytes((4 << 20) - 200))
            with pytest.raises(OutcomeUnknownError):
                writer.flush()

    assert AGE.encode() in heads[1]


@pytest.mark.parametrize("name", ["put", "transaction", "transfer"])
def test_closing_the_client_during_a_write(
    plain: Client, proxy: Proxy, prefix: str, name: str
) -> None:
    def close_client(call: Call) -> Reply:
        call.forward()
        plain._core._transport._is_closed = True  # as `close` does, but keeps the connection
        return problem(504, "outcome_unknown")

    def transfer(client: Client, key: str) -> None:
        client.transfer(key, [Add(f"{key}a", -1), Add(f"{key}b", 1)])

    write = WRITES.get(name, transfer)
    script(proxy, close_client)
    with pytest.raises(OutcomeUnknownError, match="closed"):
        write(plain, prefix)
    with pytest.raises(RuntimeError, match="closed"):
        write(plain, prefix)


def test_cancelled_flush_is_resent_with_its_age(proxy: Proxy, prefix: str) -> None:
    async def write() -> list[Call]:
        loop = asyncio.get_running_loop()
        async with AsyncClient(proxy.url, attempts=1) as client:
            writer = client.writer(flush_interval=None)
            await writer.put(prefix, "v")

            def cancel(call: Call) -> None:
                call.forward()
                loop.call_soon_threadsafe(flush.cancel)

            writes = script(proxy, cancel)
            flush = asyncio.create_task(writer.flush())
            with pytest.raises(asyncio.CancelledError):
                await flush
            await writer.flush()
        return writes

    assert [AGE in call.headers for call in asyncio.run(write())] == [False, True]
