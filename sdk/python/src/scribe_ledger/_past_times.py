"""Gives a read as of a past time one answer, when the client selects the entries itself."""

from datetime import datetime

from ._consistency import Consistency
from ._errors import ServerError
from ._transport import Transport
from ._wire import Request, build_target


async def close_time(transport: Transport, time: datetime | None, consistency: Consistency) -> None:
    """Return once every write at or before a past time is committed. A stale read does not wait."""
    if time is None or consistency.is_stale:
        return
    target = build_target("/checkpoint", params={"as_of_time": time})
    try:
        await transport.send(Request("GET", target), consistency)
    except ServerError as error:
        # With that code, the node has waited, but the ledger has not signed anything yet.
        if error.code != "no_route":
            raise
