"""A rotation can retire the signer of a response that is in flight. The client then asks again."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import wraps

from ._errors import StaleError

ROTATION_ATTEMPTS = 3  # of a request whose responses are overtaken by rotations


class RetiredSignerError(StaleError):
    """The response is signed by a key that has since been retired."""


def repeat_if_retired[**P, T](step: Callable[P, Awaitable[T]]) -> Callable[P, Awaitable[T]]:
    """Decorate a step that fetches and verifies a response."""

    @wraps(step)
    async def repeat(*args: P.args, **kwargs: P.kwargs) -> T:
        for _ in range(ROTATION_ATTEMPTS - 1):
            with suppress(RetiredSignerError):
                return await step(*args, **kwargs)
        return await step(*args, **kwargs)

    return repeat
