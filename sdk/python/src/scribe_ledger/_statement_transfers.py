"""Finds "The transfer of a line", as defined in docs/reference/format/answer.md.

A batch can have several records, as after scribe reconcile, and its extent is only the server's
claim. A line therefore names a transfer only if the record itself has the line's account and amount
at the line's place.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from hashlib import sha256
from typing import NamedTuple

from ._consistency import LINEARIZABLE
from ._reads import Reads
from ._results import Entry
from ._transfer_parser import (
    RecordedAdd,
    TransferRecord,
    has_record_type,
    parse_record,
    place_adds,
)


class Change(NamedTuple):
    """A line that has an amount. `others` has the entries that were read for it, in order."""

    entry: Entry
    amount: int
    others: Iterable[Entry]


class Named(NamedTuple):
    """The transfer of a line. `entry` has the value of its record, and `add` is the line's."""

    entry: Entry
    record: TransferRecord
    add: RecordedAdd


async def name_transfers(reads: Reads, changes: Iterable[Change]) -> dict[int, Named]:
    """Return each change's transfer, by the seq of the change.

    `reads` fetches the records that are too large for a proof, and does not verify them.
    """
    nearest = [(change, record) for change in changes if (record := _find_record(change))]
    records = await add_values(reads, {record.seq: record for _, record in nearest})
    parsed = {seq: parse_record(record) for seq, record in records.items()}
    adds = {seq: place_adds(record, seq) for seq, record in parsed.items()}
    names = {}
    for (entry, amount, _), record in nearest:
        add = adds[record.seq].get(entry.seq)
        stored = parsed[record.seq]
        if stored and add and (add.key, add.amount) == (entry.key, amount):
            names[entry.seq] = Named(records[record.seq], stored, add)
    return names


def _find_record(change: Change) -> Entry | None:
    """Return the last of the other entries that precedes the change and has a record's type."""
    preceding = [e for e in change.others if e.seq < change.entry.seq and has_record_type(e)]
    return preceding[-1] if preceding else None


async def add_values(reads: Reads, records: Mapping[int, Entry]) -> dict[int, Entry]:
    """Return the records with their values, as far as the server provides those.

    The records share a read in the state of the newest one. Those that were deleted or replaced
    before that state share the next read.
    """
    completed = dict(records)
    unread = [records[seq] for seq in sorted(records, reverse=True) if records[seq].value is None]
    while unread:
        newest = unread[0]
        keys = list(dict.fromkeys(record.key_bytes for record in unread))
        versions, _ = await reads.get_many(keys, newest.seq, LINEARIZABLE)
        values = {sha256(v.value).digest(): v.value for v in versions if v and v.value}
        for record in unread:
            completed[record.seq] = replace(record, value=values.get(record.value_sha256 or b""))
        unread = [record for record in unread[1:] if completed[record.seq].value is None]
    return completed
