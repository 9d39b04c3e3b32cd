"""The values that calls return."""

import json
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Generic, Literal, TypeVar

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The root of the ledger's first `size` entries. `note` is its text, with the signatures."""

    origin: str
    size: int
    root: bytes = field(repr=False)
    note: str = field(repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Proven:
    """What a signed checkpoint proves about a result.

    "inclusion" means that the entry is in the ledger. "current" means that, among the first `as_of`
    entries, it is also the version that the request selects, or that the list omits nothing.
    """

    guarantee: Literal["current", "inclusion"]
    checkpoint: Checkpoint
    as_of: int | None = None


@dataclass(frozen=True, slots=True)
class Entry:
    """One version of a key.

    A key that is not UTF-8 has surrogate escapes, like a file name, and every call accepts it in
    that form. `value` is None for a tombstone, and if values were not requested. `position` is the
    point after the entry, from which `entries` and `watch` can resume. An unverified `get` reports
    neither `position` nor `principal`. `proven` is None unless the client verifies.
    """

    key: str
    seq: int
    time: datetime
    value: bytes | None
    size: int
    deleted: bool = False
    content_type: str = ""
    principal: str = ""
    position: str | None = None
    proven: Proven | None = field(default=None, repr=False, compare=False)

    @property
    def key_bytes(self) -> bytes:
        """The key as the ledger stores it."""
        return self.key.encode(errors="surrogateescape")

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        if self.value is None:
            cause = "it is a tombstone" if self.deleted else "its value was not read"
            raise ValueError(f"entry {self.seq} of {self.key!r} has no text: {cause}")
        return self.value.decode()

    def json(self, **options: Any) -> Any:
        """Parse the value as JSON. The options are those of `json.loads`."""
        return json.loads(self.text, **options)


@dataclass(frozen=True, slots=True)
class Receipt:
    """The `count` entries that a write appended, starting at `seq`.

    A batch of only checks has a count of 0, no time, and the size of the ledger as its seq.
    `repeated` indicates that a verifying client knew the entries before it sent the write. With
    `prove`, a put or delete has a portable `proof` for `check_proof`.
    """

    seq: int
    time: datetime | None
    count: int = 1
    repeated: bool = False
    proof: str | None = field(default=None, repr=False)
    proven: Proven | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class TransactionResult(Generic[T]):
    """The return `value` of a transaction's function, and the `receipt` of its writes, if any.

    If `repeated` is set, an earlier call with the same idempotency key was applied. The receipt is
    then that call's, and the value is None.
    """

    value: T | None
    receipt: Receipt | None
    repeated: bool = False


@dataclass(frozen=True, slots=True)
class Evidence:
    """What a saved proof shows about the ledger's first `as_of` entries.

    `entries` includes tombstones. A page of a history omits the versions before `from_seq`, and a
    page of a range omits the keys from `next_start` on.
    """

    entries: list[Entry]
    checkpoint: Checkpoint
    as_of: int
    from_seq: int = 0
    next_start: bytes | None = None
