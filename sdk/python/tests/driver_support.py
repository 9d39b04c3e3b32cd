"""Helpers that the modules of the driver share."""

import inspect
from datetime import datetime
from typing import Any

Fields = dict[str, Any]


async def result_of(call: Any) -> Any:
    return await call if inspect.isawaitable(call) else call


def parse_time(text: str) -> datetime:
    """Parse RFC 3339. Python 3.10 needs a numeric offset and exactly six fractional digits."""
    text = text.replace("Z", "+00:00")
    seconds, _, fraction = text[:-6].partition(".")
    return datetime.fromisoformat(f"{seconds}.{fraction:0<6.6}{text[-6:]}")
