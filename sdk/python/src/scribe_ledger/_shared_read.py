"""A read that the transfers of a list, or of concurrent calls, share."""

from collections.abc import Awaitable, Callable
from functools import partial

from ._combiner import Combiner
from ._consistency import LINEARIZABLE, NO_STORE_RETRIES, Consistency
from ._errors import ScribeError
from ._outage import Outage
from ._transport import Transport


class SharedRead[T, R]:
    """`read` returns one result for each item, which is not None. Safe for concurrent use."""

    def __init__(
        self, transport: Transport, read: Callable[[list[T], Consistency], Awaitable[list[R]]]
    ) -> None:
        self._read = read
        self._combiner: Combiner[T, R | ScribeError] = Combiner(
            transport, self._read_combined, is_read=True
        )

    async def run(
        self, items: list[T], outage: Outage, consistency: Consistency = LINEARIZABLE
    ) -> list[R | ScribeError]:
        """Return the result or the error of each item."""
        if not items:
            return []
        if len(items) == 1 and not outage.cause:
            alone = partial(self._read_alone, items[0], outage, consistency)
            result = await self._combiner.run(items[0], alone)
            if result is not None:
                return [result]
        return await self._read_in_halves(items, outage, consistency)

    async def _read_combined(self, items: list[T]) -> list[R | ScribeError]:
        return list(await self._read(items, NO_STORE_RETRIES))

    async def _read_alone(
        self, item: T, outage: Outage, consistency: Consistency
    ) -> R | ScribeError:
        [result] = await self._read_in_halves([item], outage, consistency)
        return result

    async def _read_in_halves(
        self, items: list[T], outage: Outage, consistency: Consistency
    ) -> list[R | ScribeError]:
        if outage.has_store_failed:
            # The call has already spent its retries on that store.
            consistency = NO_STORE_RETRIES
        try:
            outage.check()
            return list(await self._read(items, consistency))
        except ScribeError as error:
            outage.observe(error)
            if outage.cause or len(items) == 1:
                return [error] * len(items)
        # One key, such as a forbidden or an archived one, must not fail the other items.
        half = len(items) // 2
        first = await self._read_in_halves(items[:half], outage, consistency)
        return first + await self._read_in_halves(items[half:], outage, consistency)
