"""What the frameworks run: a module with one client and one writer, a task and a WSGI handler."""

import os
from collections.abc import Callable
from typing import Any

from scribe_ledger import Client

ledger = Client(
    os.environ["LEDGER_URL"], verify=os.environ["LEDGER_KEY"], ca_file=os.environ["LEDGER_CA"]
)
events = ledger.writer(flush_interval=None)  # Only the end of the process flushes.


def record(name: str) -> None:
    events.put(f"events/{name}", "")
    ledger.put(f"done/{name}", "")


def application(request: dict[str, Any], respond: Callable[..., object]) -> list[bytes]:
    record(request["QUERY_STRING"])
    respond("200 OK", [("Content-Length", "0")])
    return []
