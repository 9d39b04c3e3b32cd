"""Helpers that the modules of the driver share."""

import inspect
from typing import Any

type Fields = dict[str, Any]


async def result_of(call: Any) -> Any:
    return await call if inspect.isawaitable(call) else call
