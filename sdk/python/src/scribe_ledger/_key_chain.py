"""Adds the chain of signing keys to a file, so that an earlier key of the ledger verifies it."""

import json
from dataclasses import replace

from ._errors import ScribeError
from ._proofs.keychain import embed_chain
from ._proofs.keys import MAX_CHANGE_BYTES, MAX_CHANGES
from ._results import ErasureReceipt, EvidenceFile
from ._transport import Transport
from ._wire import Request, parsing


async def add_key_chain[F: (EvidenceFile, ErasureReceipt)](transport: Transport, file: F) -> F:
    """A failed request is not an error, because the file is still valid under its signer's key."""
    request = Request("GET", "/checkpoint/key/changes", limit=2 * MAX_CHANGES * MAX_CHANGE_BYTES)
    try:
        response = await transport.send(request)
        with parsing("list of key changes"):
            changes = json.loads(response.body)["changes"][:MAX_CHANGES]
            text, checkpoint = embed_chain(file.json, file.checkpoint, changes)
    except ScribeError:
        return file
    return replace(file, json=text, checkpoint=checkpoint)
