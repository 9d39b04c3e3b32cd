"""Fetches an auditor's confirmation of a result or an evidence file."""

import json
import time
from dataclasses import replace

from ._consistency import LINEARIZABLE
from ._errors import (
    ForkError,
    RollbackError,
    ServerError,
    UnavailableError,
    UnprovableError,
    require,
)
from ._proof_fetcher import MAX_PROOF_BYTES, ProofFetcher
from ._proofs.audit import check_audit, find_confirmation, peek_anchors
from ._proofs.document import Document, parse_document
from ._proofs.note import Verifier, parse_checkpoint
from ._results import Audited, EvidenceFile, Proven
from ._transport import Transport, backoff
from ._trust_trees import check_same_tree
from ._wire import Request


async def check_audited(fetcher: ProofFetcher, proven: Proven, auditor: Verifier) -> Audited:
    body = await fetcher.fetch("/v1/audits", LINEARIZABLE)
    audits = parse_document(body).take_list("audits", Document)
    notes = [a.take("checkpoint", str) for a in audits if a.take("auditor", str) == auditor.text]
    if not notes or not (found := find_confirmation(parse_checkpoint(notes[0]), auditor)):
        return Audited(False, False, None)
    try:
        await check_same_tree(fetcher, proven.checkpoint, found.checkpoint, LINEARIZABLE)
    except ForkError, RollbackError:
        if found.checkpoint.origin == proven.checkpoint.origin:
            raise
        return Audited(False, False, found)  # A restore or a failover has lost the result.
    entries = proven.checkpoint.size <= found.checkpoint.size
    return Audited(entries, entries and proven.guarantee == "current" and not proven.signed, found)


async def add_confirmation(
    transport: Transport, file: EvidenceFile, auditor: Verifier, seconds: float
) -> EvidenceFile:
    """Wait until the auditor has confirmed a file, and add the confirmation to it."""
    if "extract" not in (document := parse_document(file.json)):
        raise UnprovableError("an auditor confirms only a file with an extract; ask a member")
    anchors, deadline, attempt = peek_anchors(document), time.monotonic() + seconds, 0
    body = json.dumps({"auditor": auditor.text, "seqs": [r.seq for r in anchors]}).encode()
    headers = {"Content-Type": "application/json"}
    request = Request("POST", "/v1/proof/audit", headers, body, MAX_PROOF_BYTES)
    while True:
        try:
            audit = (await transport.send(request)).body
            break
        except ServerError as error:
            if error.code != "not_audited":
                raise
            if (left := deadline - time.monotonic()) <= 0:
                raise UnavailableError(f"no confirmation within audit_timeout: {error}") from error
        await transport.io.sleep(min(left, backoff(attempt := attempt + 1)))
    under = check_audit(parse_document(audit), anchors, file.checkpoint.origin)
    require(found := find_confirmation(under, auditor), "the auditor has not signed the audit")
    text = f'{file.json.rstrip()[:-1]},\n"audit":{audit.decode().strip()}}}\n'
    return replace(file, json=text, confirmed=found)
