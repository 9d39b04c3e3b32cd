"""Requests proofs, checkpoints and key changes. The caller must verify them."""

import json
from typing import NamedTuple

from ._consistency import Consistency
from ._errors import ForbiddenError, ProofDeniedError, ServerError, lacks_route
from ._proofs.keys import MAX_CHANGES, Change, parse_valid_changes
from ._proofs.note import parse_checkpoint
from ._results import Checkpoint
from ._transport import Transport
from ._wire import Params, Request, Response, build_target, parsing

MAX_PROOF_BYTES = 64 << 20


class ChangeList(NamedTuple):
    changes: list[Change]
    is_archive: bool  # The server is an archive reader, so it may lack the latest changes.


class ProofFetcher:
    """Safe for concurrent use."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self.denials = 0  # the number of requests for proofs that got a 403

    async def fetch(
        self,
        path: str,
        consistency: Consistency,
        key: bytes = b"",
        params: Params | None = None,
        limit: int = MAX_PROOF_BYTES,
    ) -> bytes:
        request = Request("GET", build_target(path, key, params), limit=limit)
        return (await self.send(request, consistency)).body

    async def send(self, request: Request, consistency: Consistency) -> Response:
        """Request a proof, which must have a signed checkpoint."""
        request.headers["X-Scribe-Signature"] = "required"
        try:
            return await self._transport.send(request, consistency)
        except ForbiddenError as error:
            self.denials += 1
            raise ProofDeniedError(
                f"the access key may not fetch the proof: {error}; if a gateway adds an access key "
                "with prefixes, pass signed_answers=True"
            ) from error
        except ServerError as error:
            if request.method == "POST" and (error.code == "no_route" or error.status == 405):
                raise lacks_route() from error
            raise

    async def fetch_checkpoint(self, consistency: Consistency, *, current: bool) -> Checkpoint:
        """Return the published checkpoint, or with `current` one of all committed entries."""
        note = await self.fetch("/checkpoint", consistency, params={"current": current})
        return parse_checkpoint(note.decode(errors="surrogateescape"))

    async def fetch_key_changes(self, consistency: Consistency) -> ChangeList:
        """Return the well-formed changes that the ledger lists, whoever has signed them."""
        body = await self.fetch("/checkpoint/key/changes", consistency)
        with parsing("list of key changes"):
            fields = json.loads(body)
            changes = list(parse_valid_changes(fields["changes"][:MAX_CHANGES]))
            return ChangeList(changes, is_archive=fields.get("archive") is True)
