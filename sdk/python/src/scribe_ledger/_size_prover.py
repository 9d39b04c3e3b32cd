"""Proves how many entries the ledger has, or had at a seq or time."""

from datetime import datetime

from ._age import AgeCheck
from ._answers import Answers
from ._consistency import Consistency
from ._encoding import AsOf, size_at
from ._own_writes import OwnWrites
from ._past_times import close_time
from ._proof_choice import Choice, ReadKind, point_of
from ._proof_driver import Declined, ProofDriver
from ._proofs.binary import Question
from ._records import Records
from ._results import Checkpoint
from ._transport import Transport
from ._trust import Trust


class SizeProver:
    """Without a time, a size is a read of no keys. Its full proof is just a checkpoint."""

    def __init__(
        self,
        transport: Transport,
        driver: ProofDriver,
        answers: Answers,
        trust: Trust,
        own: OwnWrites,
        records: Records,
        age: AgeCheck,
    ) -> None:
        self._transport = transport
        self._driver = driver
        self._answers = answers
        self._trust = trust
        self._own = own
        self._records = records
        self._age = age

    async def prove_size(self, as_of: AsOf, consistency: Consistency) -> tuple[int, Checkpoint]:
        """Return the number of entries that as_of selects, and a checkpoint that covers them."""
        if pinned := self._find_in_pin(as_of):
            return pinned

        async def attempt(choice: Choice) -> tuple[int, Checkpoint] | Declined:
            return await self.attempt_size(choice, as_of, consistency)

        read: ReadKind = "size_at_time" if isinstance(as_of, datetime) else "key"
        return await self._driver.obtain(read, point_of(as_of), consistency, attempt)

    async def attempt_size(
        self, choice: Choice, as_of: AsOf, consistency: Consistency
    ) -> tuple[int, Checkpoint] | Declined:
        """Like `prove_size`, as a step of a read that has made its choice."""
        if choice.proof == "answer":
            return await self._ask(choice, as_of, consistency)
        return await self.count(as_of, consistency)

    async def searches_for_times(self, consistency: Consistency) -> bool:
        """Report whether the size at a time comes from bundles, and not from a signed answer."""
        choice = await self._driver.choose_first("size_at_time", "time", consistency)
        return choice.proof == "bundles"

    async def prove_end(self, consistency: Consistency, *, covers_receipts: bool) -> Checkpoint:
        """Return a checkpoint of all committed entries, after which a watch can start.

        Without `covers_receipts`, a replayed checkpoint could precede the client's own writes.
        """

        async def attempt(choice: Choice) -> Checkpoint | Declined:
            if choice.proof != "answer":
                source = self._own if covers_receipts else self._trust
                return await source.fetch_current(consistency)
            found = await self._ask(choice, None, consistency)
            return found if isinstance(found, Declined) else found[1]

        return await self._driver.obtain("key", "newest", consistency, attempt)

    async def _ask(
        self, choice: Choice, as_of: AsOf, consistency: Consistency
    ) -> tuple[int, Checkpoint] | Declined:
        answer = await self._answers.ask(choice, Question(as_of, whole_ledger=True), consistency)
        if isinstance(answer, Declined):
            return answer
        return answer.shown.size, answer.shown.checkpoint

    def _find_in_pin(self, as_of: AsOf) -> tuple[int, Checkpoint] | None:
        """Return the size and the pin if as_of is a seq that the pin covers."""
        end, pin = size_at(as_of), self._trust.pin
        return (end, pin) if end and pin and end <= pin.size else None

    async def count(self, as_of: AsOf, consistency: Consistency) -> tuple[int, Checkpoint]:
        """Like `prove_size`, for a read with a full proof, which a signed size would weaken."""
        if pinned := self._find_in_pin(as_of):
            return pinned
        if isinstance(as_of, datetime):
            await close_time(self._transport, as_of, consistency)
        pin = await self._own.fetch_current(consistency)
        if isinstance(as_of, datetime):
            size = await self._records.count_until(pin, as_of, consistency)
        else:
            size = min(pin.size, size_at(as_of) or pin.size)
        if size == pin.size:  # Otherwise later entries cannot change the result.
            await self._age.check(pin, size, consistency)
        return size, pin
