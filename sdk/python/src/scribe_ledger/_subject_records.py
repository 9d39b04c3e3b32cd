"""Lists the versions that are encrypted for one person."""

import json
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing

from ._consistency import LINEARIZABLE
from ._errors import ProtocolError, require
from ._page_prover import PageProver
from ._proof_choice import INCLUSION
from ._proofs.record import Record
from ._reads import Entries, Listing
from ._results import Entry
from ._subjects import Subjects
from ._transport import Transport
from ._values import check_entry
from ._wire import Params, Request, build_target, parse_entry, parsing

OnSkip = Callable[[int], object]


async def read_records(
    transport: Transport,
    prover: PageProver | None,
    subjects: Subjects,
    target: dict[str, str],
    listing: Listing,
    on_skip: OnSkip | None,
) -> Entries:
    """Yield a subject's records. With a prover, prove each one, but not that none is omitted."""
    pages = _list_pages(transport, target, {"keys_only": listing.keys_only}, on_skip)
    async with aclosing(pages):
        async for page in pages:
            if not prover:
                for entry in page:
                    yield entry
                continue
            async with aclosing(prover.prove(page)) as proofs:
                async for listed, record, checkpoint in proofs:
                    proven = INCLUSION.to_proven(checkpoint)
                    entry = await check_entry(
                        subjects, listed, record, proven, listing, LINEARIZABLE
                    )
                    _check_subject(entry, record, target)
                    yield entry


def _check_subject(entry: Entry, record: Record, target: dict[str, str]) -> None:
    own = record.envelope and record.envelope.subject_id
    is_named = entry.value is None or entry.subject == target.get("subject")
    is_own = own == target["subject_id"] if "subject_id" in target else own and is_named
    require(is_own, "an entry is not a value of this subject")


async def read_plaintext_keys(
    transport: Transport, target: dict[str, str], on_skip: OnSkip | None
) -> AsyncGenerator[str]:
    """Yield the subject's keys that may have a plaintext version."""
    seen: set[str] = set()
    pages = _list_pages(transport, target, {"keys_only": True, "plaintext_keys": True}, on_skip)
    async with aclosing(pages):
        async for page in pages:
            for entry in page:
                if entry.key not in seen:
                    seen.add(entry.key)
                    yield entry.key


async def _list_pages(
    transport: Transport, target: dict[str, str], selection: Params, on_skip: OnSkip | None
) -> AsyncGenerator[list[Entry]]:
    headers, body = {"Content-Type": "application/json"}, json.dumps(target).encode()
    params: Params = {"limit": 1000, **selection, "indexed_only": bool(on_skip)}
    previous = -1
    while True:
        path = build_target("/v1/subjects/records", params=params)
        response = await transport.send(Request("POST", path, headers, body))
        with parsing("page of a subject's records"):
            page = json.loads(response.body)
            entries = list(filter(None, map(parse_entry, page["entries"])))
            cursor = page.get("next") and response.headers.get("X-Scribe-Position", page["next"])
            searched_from = int(response.headers.get("X-Scribe-Searched-From", 0))
        if cursor and cursor == params.get("cursor"):
            raise ProtocolError("a page of a subject's records makes no progress")
        if searched_from and on_skip:
            on_skip(searched_from)
        for entry in entries:
            if entry.seq <= previous:
                raise ProtocolError("the server listed entries that are out of order")
            previous = entry.seq
        yield entries
        if not cursor:
            return
        params |= {"cursor": cursor}
