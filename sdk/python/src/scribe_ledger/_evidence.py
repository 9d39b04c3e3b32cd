"""Evidence files in their two forms: a JSON document, and a page that embeds one."""

import codecs
import re
from collections.abc import Iterable
from dataclasses import asdict, replace
from hashlib import sha256
from importlib import resources
from pathlib import Path

from ._complete import require_complete
from ._encoding import FileName, KeyRange, decode_key, from_micros
from ._errors import InconclusiveError, VerificationError, require, too_old_for
from ._given_keys import Verify, load_verifiers
from ._lazy import public
from ._offline import Saved
from ._proofs.audit import find_confirmation, load_auditor
from ._proofs.document import parse_document
from ._proofs.evidence import RangeStatement, check_document
from ._proofs.keychain import follow_chain
from ._proofs.note import Verifier, check_signature, parse_signatures
from ._proofs.prefixes import covers
from ._proofs.query import QueryStatement
from ._proofs.statement import take_format_and_key
from ._results import EvidenceFile, IndexClaim, Proven

MAX_EVIDENCE_BYTES = 256 << 20

_OPEN, _CLOSE = '<script type="application/json" id="evidence">', "</script>"
_LOOKS = re.compile('(<script type="application/json" id="looks">)[^<]*')
_ESCAPE = "\\u003c"
# The position that a page claims to have in the list of known templates, counted from 1.
_PAGE_VERSION = re.compile('<meta name="scribe-page" content="([0-9]{1,4})"')
_JSON_FORM = re.compile(r"[ \t\r\n]*\{")


@public
def check_evidence(
    file: Saved, verify: Verify, *, auditor: FileName | None = None, allow_incomplete: bool = False
) -> EvidenceFile:
    """Check an evidence file in its JSON or HTML form. Compare `claim` with what you expect.

    `file` is a `Path` or the content. `verify` must name the file's key, or an earlier one. With
    `auditor`, a public key, it raises InconclusiveError unless that auditor has confirmed the file.

    If the file's index could not evaluate some documents, it raises IncompleteError, unless
    `allow_incomplete` is set.
    """
    key = None if auditor is None else load_auditor(auditor)
    verifiers, text = load_verifiers(verify), _extract_document(file)
    statement = check_document(text)
    trusted = follow_chain(statement.head.checkpoint, verifiers)
    checked = accept_statement(text, statement, trusted)
    if not allow_incomplete:
        require_complete(checked)
    if not key:
        return checked

    audit = statement.head.audit
    confirmed = find_confirmation(audit, key) if audit else None
    if not confirmed:
        raise InconclusiveError(
            "the file is not confirmed by this auditor; ask its issuer for a file that is made "
            "with the auditor's key"
        )
    return replace(checked, confirmed=confirmed)


@public
def evidence_html(evidence: EvidenceFile) -> str:
    """Return the HTML form: one page that verifies and shows the evidence. Save it as UTF-8."""
    template, document = _read_resource("evidence_page.html"), evidence.json.strip()
    size = len(template) + len(document.encode()) + document.count("<") * (len(_ESCAPE) - 1)
    if size > MAX_EVIDENCE_BYTES:
        raise ValueError("the page would be larger than 256 MiB; use the JSON form")
    return template.replace(_OPEN, _OPEN + document.replace("<", _ESCAPE), 1)


@public
def evidence_key(file: Saved) -> str:
    """Return the verifier key that an evidence file names. A forged file names the forger's key."""
    return take_format_and_key(parse_document(_extract_document(file)))[1].text


@public
def fingerprint(key: Verify) -> str:
    """Return the SHA-256 of a verifier key in hex, by which people compare keys."""
    verifier, *others = set(load_verifiers(key))
    if others:
        raise ValueError("a fingerprint is that of one verifier key, not several")
    return sha256(verifier.text.encode()).hexdigest()


def accept_statement(
    text: str, statement: RangeStatement | QueryStatement, trusted: Iterable[Verifier]
) -> EvidenceFile:
    """Check that a trusted key has signed the checkpoint of a statement."""
    head, checkpoint = statement.head, statement.head.checkpoint
    signed = check_signature(checkpoint, trusted)
    key = (head.named_key if head.named_key in signed else signed[0]).text
    names = dict.fromkeys(signer.name for signer, _ in parse_signatures(checkpoint.note))
    proven = Proven("inclusion", checkpoint)
    return EvidenceFile(
        id=head.id.hex(),
        claim=_to_claim(statement) if isinstance(statement, QueryStatement) else statement.claim,
        records=[record.to_entry(value, proven, claim) for record, value, claim in statement.rows],
        checkpoint=checkpoint,
        verifier_key=key,
        fingerprint=fingerprint(key),
        cosigners=[name for name in names if name != checkpoint.origin],
        neighbor_keys=[decode_key(key) for key in statement.neighbor_keys],
        other_records=statement.other_records,
        json=text,
        other_rows=statement.other_rows if isinstance(statement, QueryStatement) else 0,
        totals=head.totals,
    )


def _to_claim(statement: QueryStatement) -> IndexClaim:
    definition, micros = statement.definition, statement.complete_before
    x = statement.extract
    prefixes = (
        x.prefixes if x and not covers(x.prefixes, KeyRange.of(definition.prefix, "", "")) else ()
    )
    return IndexClaim(
        **asdict(statement.search),
        index_prefix=decode_key(definition.prefix),
        fields=definition.fields,
        values=statement.values,
        size=statement.size,
        complete_before=None if micros is None else from_micros(micros),
        coverage=statement.coverage,
        limited_to=tuple(map(decode_key, prefixes)),
    )


def _extract_document(file: Saved) -> str:
    """Return the document in a file of either form.

    A page must be a known template, because a forger could keep a valid document and show
    something else.
    """
    text = _decode(file).replace("\r\n", "\n")
    if _JSON_FORM.match(text):
        return text
    head, _, rest = text.partition(_OPEN)
    document, is_page, tail = rest.partition(_CLOSE)
    hint = "; pass a file as a pathlib.Path" if isinstance(file, str) and "\n" not in file else ""
    require(is_page, f"the file is neither evidence in JSON nor an evidence page{hint}")
    template = head + _OPEN + _CLOSE + tail.rstrip(" \t\r\n") + "\n"
    template = _LOOKS.sub(r"\1", template, 1)
    known, version = _read_resource("evidence_pages.txt").split(), _PAGE_VERSION.search(head)
    if version and int(version[1]) > len(known):
        raise too_old_for("the page (its JSON form may still work)")
    require(
        sha256(template.encode()).hexdigest() in known and "<" not in document,
        "the page around the evidence was altered; use the original file",
    )
    return document


def _decode(file: Saved) -> str:
    """Decode more strictly than `decode_text`, because every character of a value counts."""
    if not isinstance(file, str | bytes):
        with Path(file).open("rb") as stream:
            file = stream.read(MAX_EVIDENCE_BYTES + 1)
    require(len(file) <= MAX_EVIDENCE_BYTES, "the file is larger than 256 MiB")
    try:
        data = file.encode() if isinstance(file, str) else file
        is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        return data.decode("utf-16" if is_wide else "utf-8-sig")
    except UnicodeError:
        raise VerificationError("invalid proof: the file is not UTF-8 or UTF-16 text") from None


def _read_resource(name: str) -> str:
    """Read a file that sdk/typescript/page/build.mjs generates."""
    return resources.files(__package__).joinpath(name).read_text("ascii")
