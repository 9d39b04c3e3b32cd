"""A proxy in front of a test's own node, which can break or replace its responses."""

import http.client
import socket
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self


@dataclass
class Reply:
    status: int = 200
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Call:
    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    upstream: str

    def forward(self) -> Reply:
        connection = http.client.HTTPConnection(self.upstream.removeprefix("http://"), timeout=60)
        try:
            connection.request(self.method, self.target, self.body, self.headers)
            response = connection.getresponse()
            names = ("Transfer-Encoding", "Content-Length", "Connection")
            headers = {k: v for k, v in response.getheaders() if k not in names}
            return Reply(response.status, response.read(), headers)
        finally:
            connection.close()


def problem(status: int, code: str) -> Reply:
    body = f'{{"type":"urn:scribe:problem:{code}","status":{status},"code":"{code}"}}'.encode()
    return Reply(status, body, {"Content-Type": "application/problem+json"})


class Proxy:
    """`handle` returns the reply to a call, or None to drop its connection.

    Unless `has_state_proofs` is set, the proxy declines them like an archive, and omits those
    requests from `calls`. A client then uses the JSON proofs.
    """

    def __init__(self, upstream: str) -> None:
        self.upstream = upstream
        self.handle: Callable[[Call], Reply | None] = Call.forward
        self.has_state_proofs = False
        self.calls: list[Call] = []
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                call = Call(self.command, self.path, dict(self.headers), body, proxy.upstream)
                if reply := proxy._respond(call):
                    self.send_response_only(reply.status)
                    for item in ({"Content-Length": str(len(reply.body))} | reply.headers).items():
                        self.send_header(*item)
                    self.end_headers()
                    self.wfile.write(reply.body)

            do_PUT = do_PATCH = do_POST = do_DELETE = do_GET  # noqa: N815

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def _respond(self, call: Call) -> Reply | None:
        wants_state = call.target.startswith("/v1/proof/state") or (
            call.method == "GET" and "&view=" in call.target
        )
        if wants_state and not self.has_state_proofs:
            return problem(409, "proof_unavailable")
        self.calls.append(call)
        return self.handle(call)

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()


def url_of(listener: socket.socket) -> str:
    return f"http://127.0.0.1:{listener.getsockname()[1]}"
