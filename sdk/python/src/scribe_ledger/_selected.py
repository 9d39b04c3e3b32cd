"""The versions that a proof has selected, before they are joined with their values."""

from collections.abc import AsyncGenerator
from typing import NamedTuple

from ._proofs.envelope import SubjectClaim
from ._proofs.record import Record
from ._proofs.stateproof import Opened, ShownEntries
from ._results import Proven


class Selected(NamedTuple):
    """Proven versions. `state` has some of their values, unless a segment proof selected them."""

    records: list[Record]
    proven: Proven
    state: ShownEntries | None = None


class Versions(NamedTuple):
    """A page of a history, newest first. The first `rest` entries may have older versions."""

    selected: Selected
    rest: int


class Newest(NamedTuple):
    """A key's newest version, which may be a tombstone. Only a small value comes with it."""

    record: Record | None
    opened: Opened | None
    proven: Proven
    erasure: SubjectClaim | None = None  # set once the value is proven to be erased


type Pages = AsyncGenerator[Selected]
