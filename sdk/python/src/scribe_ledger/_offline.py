"""Verification of saved proofs, without a server.

A proof is the text of a file or a response, or a path. `verify` is as for `Client`, but must name
the key that signed the proof, because key changes cannot be followed offline. Every function raises
VerificationError if the proof is invalid or proves something else.
"""

import os

from ._encoding import (
    AsOf,
    FileName,
    Key,
    KeyRange,
    Value,
    check_as_of,
    check_int,
    decode_text,
    encode_key,
    read_text,
    to_bytes,
)
from ._erasure_receipt import require_erasure
from ._errors import UnprovableError, VerificationError, require
from ._given_keys import Verify, load_verifiers
from ._lazy import public
from ._proofs import erasure, inclusion, merkle, ranges, versions
from ._proofs.chain import Page
from ._proofs.envelope import NO_SUBJECT, SubjectClaim
from ._proofs.keychain import follow_chain
from ._proofs.note import check_signature, parse_checkpoint
from ._proofs.policy import Policy
from ._results import Checkpoint, Entry, ErasureReceipt, Evidence, Proven

Saved = str | bytes | os.PathLike[str]

_MAX_PROOF_BYTES = 128 << 20  # the largest page, in UTF-16


@public
def check_proof(
    proof: Saved,
    verify: Verify,
    *,
    key: Key | None = None,
    seq: int | None = None,
    value: Value | None = None,
) -> Entry:
    """Check that an entry is in the ledger, and that it has the key, seq and value, if given.

    The proof is from `scribe verify --save`, `Receipt.proof` or /verify. It does not show that the
    entry is still the newest version of its key.
    """
    check_int(seq, "seq")
    text = _load(proof)
    check = inclusion.check_inclusion if text.lstrip().startswith("{") else inclusion.check_portable
    record, checkpoint = check(text)
    check_signature(checkpoint, follow_chain(checkpoint, load_verifiers(verify)))
    inclusion.check_requested(record, None if key is None else encode_key(key), seq)
    if value is not None:
        if record.envelope:
            raise UnprovableError(
                "the value is encrypted, and this proof lacks its salt; check an evidence file"
            )
        value = to_bytes(value, "value")
        record.check_value(value)
    return record.to_entry(value, Proven("inclusion", checkpoint))


@public
def check_erasure_receipt(receipt: Saved, verify: Verify) -> ErasureReceipt:
    """Check a receipt of erasure. Compare its subject with the one that you expect.

    Raise NotErasedError if it shows only an expiry or a pending erasure.
    """
    checked = erasure.check_receipt(_load(receipt))
    check_signature(checked.checkpoint, follow_chain(checked.checkpoint, load_verifiers(verify)))
    return require_erasure(checked)


@public
def check_latest(proof: Saved, verify: Verify, key: Key, *, min_size: int = 0) -> Evidence:
    """Check a response from /v1/proof/latest. The result has the key's newest version, if any.

    The proof must cover at least `min_size` entries. It shows nothing about later ones.
    """
    page = versions.check_latest(_load(proof), encode_key(key))
    require(page.consistency is None, "a response to since= cannot be checked offline")
    entries = _accept(page, verify, min_size, page.value, page.subject)
    return Evidence(entries, page.checkpoint, page.as_of)


@public
def check_history(
    proof: Saved, verify: Verify, key: Key, *, as_of: AsOf = None, min_size: int = 0
) -> Evidence:
    """Check a response from /v1/proof/history. `as_of` is the seq or time that was requested."""
    check_as_of(as_of)
    page = versions.check_history(_load(proof), encode_key(key), as_of)
    entries = _accept(page, verify, min_size)
    return Evidence(entries, page.checkpoint, page.as_of, from_seq=page.from_seq)


@public
def check_range(
    proof: Saved,
    verify: Verify,
    prefix: Key = "",
    *,
    start: Key = "",
    end: Key = "",
    as_of: int | None = None,
    min_size: int = 0,
) -> Evidence:
    """Check a page from /v1/proof/range. `as_of` is the seq that was requested.

    For a later page, pass the previous page's `next_start` as `start`, its `as_of` as `min_size`,
    and one less as `as_of`.
    """
    check_int(as_of, "as_of")
    at_most = None if as_of is None else as_of + 1
    page = ranges.check_range(_load(proof), KeyRange.of(prefix, start, end), at_most=at_most)
    entries, next_start = _accept(page, verify, min_size), page.keys.end if page.cursor else None
    return Evidence(entries, page.checkpoint, page.as_of, next_start=next_start)


@public
def check_checkpoint(note: Saved, verify: Verify) -> Checkpoint:
    """Check the signature of a response from /checkpoint."""
    checkpoint = parse_checkpoint(_load(note))
    check_signature(checkpoint, load_verifiers(verify))
    return checkpoint


@public
def check_policy(checkpoint: Checkpoint, policy: FileName) -> None:
    """Check the `checkpoint` of a verified result against a witness policy, as text or a `Path`."""
    if shortfall := Policy(policy).find_shortfall(checkpoint):
        raise shortfall


@public
def check_consistency(proof: Saved, older: Checkpoint, newer: Checkpoint) -> None:
    """Check a response from /v1/proof/consistency: newer only appends entries to older."""
    require(older.origin == newer.origin, "the checkpoints are of different ledgers")
    path = inclusion.parse_consistency(_load(proof), older.size, newer.size)
    merkle.check_consistency(older.size, older.root, newer.size, newer.root, path)


def _load(proof: Saved) -> str:
    """Return the text of a proof. An editor may have changed its encoding and final newlines."""
    try:
        if isinstance(proof, str | bytes):
            text = decode_text(proof)
        else:
            text = read_text(proof, _MAX_PROOF_BYTES)
    except ValueError as error:
        raise VerificationError(f"invalid proof: {error}") from None
    if isinstance(proof, str):
        require("\n" in text or "{" in text, "expected its text; pass a file as a pathlib.Path")
    return text.rstrip("\r\n") + "\n"


def _accept(
    page: Page,
    verify: Verify,
    min_size: int,
    value: bytes | None = None,
    subject: SubjectClaim = NO_SUBJECT,
) -> list[Entry]:
    check_signature(page.checkpoint, load_verifiers(verify))
    require(page.as_of >= min_size, "the proof covers fewer entries than min_size")
    proven = Proven("current", page.checkpoint, page.as_of)
    return [record.to_entry(value, proven, subject) for record in page.records]
