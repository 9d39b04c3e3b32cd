"""Lists the versions that are encrypted for one person."""

import json
from collections.abc import Callable
from contextlib import aclosing

from ._consistency import LINEARIZABLE
from ._errors import ProtocolError, require
from ._inclusion_prover import InclusionProver
from ._proof_choice import INCLUSION
from ._reads import Entries, Listing
from ._subjects import Subjects
from ._transport import Transport
from ._values import check_entry
from ._wire import Params, Request, build_target, parse_entry, parsing

OnSkip = Callable[[int], object]


async def read_records(
    transport: Transport,
    prover: InclusionProver | None,
    subjects: Subjects,
    target: dict[str, str],
    listing: Listing,
    on_skip: OnSkip | None,
) -> Entries:
    """Yield a subject's records. With a prover, prove each one, but not that none is omitted."""
    previous = -1
    async with aclosing(_list_records(transport, target, listing, on_skip)) as entries:
        async for entry in entries:
            if entry.seq <= previous:
                raise ProtocolError("the server listed entries that are out of order")
            previous = entry.seq
            if not prover:
                yield entry
                continue
            record, checkpoint = await prover.prove(entry.key_bytes, entry.seq, LINEARIZABLE)
            proven = INCLUSION.to_proven(checkpoint)
            checked = await check_entry(subjects, entry, record, proven, listing, LINEARIZABLE)
            own = record.envelope and record.envelope.subject_id
            is_named = checked.value is None or checked.subject == target.get("subject")
            is_own = own == target["subject_id"] if "subject_id" in target else own and is_named
            require(is_own, "an entry is not a value of this subject")
            yield checked


async def _list_records(
    transport: Transport, target: dict[str, str], listing: Listing, on_skip: OnSkip | None
) -> Entries:
    headers, body = {"Content-Type": "application/json"}, json.dumps(target).encode()
    params: Params = {"limit": 1000, "keys_only": listing.keys_only, "indexed_only": bool(on_skip)}
    while True:
        path = build_target("/v1/subjects/records", params=params)
        response = await transport.send(Request("POST", path, headers, body))
        with parsing("page of a subject's records"):
            page = json.loads(response.body)
            entries = [parse_entry(fields) for fields in page["entries"]]
            cursor = page.get("next") and response.headers.get("X-Scribe-Position", page["next"])
            searched_from = int(response.headers.get("X-Scribe-Searched-From", 0))
        if cursor and cursor == params.get("cursor"):
            raise ProtocolError("a page of a subject's records makes no progress")
        if searched_from and on_skip:
            on_skip(searched_from)
        for entry in filter(None, entries):
            yield entry
        if not cursor:
            return
        params |= {"cursor": cursor}
