"""The key changes that travel with a saved checkpoint: see docs/reference/format/trust.md."""

import json
import re
from base64 import b64encode
from collections.abc import Iterable
from dataclasses import replace

from .._errors import InconclusiveError, UnknownKeyError
from .._results import Checkpoint
from .keys import MAX_CHANGES, Keys, parse_valid_changes
from .note import Signer, Verifier, parse_signatures, signers_of
from .origin import is_across_restore

_ID, _SEPARATOR = b"keys", b"\x00"
_MAX_BYTES = 96 << 10


def follow_chain(checkpoint: Checkpoint, given: Iterable[Verifier]) -> list[Verifier]:
    """Return the given keys if one claims to have signed, or else those that the chain leads to.

    Raise `InconclusiveError` if a restore or a key change may explain an unknown signer.
    """
    given, signers = list(given), signers_of(checkpoint.note)
    if any(key.signer in signers for key in given):
        return given
    signatures, name = parse_signatures(checkpoint.note), Signer(checkpoint.origin, _ID)
    chain = next((data for signer, data in signatures if signer == name), b"")
    notes = [
        note.decode(errors="surrogateescape") for note in chain.split(_SEPARATOR)[:MAX_CHANGES]
    ]
    keys = Keys().with_given(given).follow(parse_valid_changes(notes))
    trusted = [verifier for verifier, until in keys.current if until is None]
    if signers and is_across_restore(checkpoint.origin, {key.origin for key in trusted}):
        raise InconclusiveError(
            f"the origin {checkpoint.origin!r:.300} indicates that a restore or a failover "
            "separates the file from the given key; ask the ledger's operator for the verifier "
            "key of that origin"
        )
    others = [
        f"{origin}+{key_id.hex()}"
        for origin, key_id in signers
        if origin == checkpoint.origin and key_id != _ID
    ]
    if (
        others
        and any(key.origin == checkpoint.origin for key in trusted)
        and not any(key.signer in signers for key in trusted)
        # A chain that lists a trusted key would have led to an honest signer.
        and not any(f"\nkey {key.text}\n" in note for key in trusted for note in notes)
    ):
        raise UnknownKeyError(
            f"the file is NOT verified: it is signed by {', '.join(others)!r:.300}, and not "
            "signed by a trusted key; the signer may be an earlier or a later key of the ledger, "
            "or a forger's; ask the ledger's operator for the verifier key with that ID"
        )
    return trusted


def embed_chain(
    document: str, checkpoint: Checkpoint, changes: list[str]
) -> tuple[str, Checkpoint]:
    """Append the key chain to a checkpoint and to its copy in a JSON document, if it needs one.

    No value in the document can contain the last signature, because the checkpoint covers them.
    """
    chain, end = _select(checkpoint, changes), checkpoint.note.split()[-1] + "\\n"
    if not chain or end + '"' not in document:
        return document, checkpoint
    data = _ID + _SEPARATOR.join(change.encode() for change in chain)
    line = f"— {checkpoint.origin} {b64encode(data).decode()}\n"
    document = document.replace(end + '"', end + json.dumps(line)[1:], 1)
    return document, replace(checkpoint, note=checkpoint.note + line)


def _select(checkpoint: Checkpoint, changes: list[str]) -> list[str]:
    """Return the changes that lead to the signer, or none if no earlier key has endorsed it."""
    signers = (re.escape(f"{name}+{key_id.hex()}+") for name, key_id in signers_of(checkpoint.note))
    introduction = re.compile(rf"\nkey (?:{'|'.join(signers)})\S+\n")
    chain: list[str] = []
    size = 0
    for change in reversed(changes):
        if chain or introduction.search(change):
            size += len(change.encode()) + len(_SEPARATOR)
            if size > _MAX_BYTES or (chain and not _is_handover(chain[0])):
                break
            chain.insert(0, change)
    return chain if chain and _is_handover(chain[-1]) else []


def _is_handover(change: str) -> bool:
    return "\nreason replaced\n" in change or "\nends " in change
