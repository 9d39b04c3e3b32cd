"""The proof vectors that all SDKs share. sdk/testdata/README.md defines them."""

import json
from base64 import b64decode, b64encode
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe
from scribe_ledger._encoding import KeyRange, decode_text, from_micros, parse_time, to_bytes
from scribe_ledger._evidence import accept_statement
from scribe_ledger._expression import compile_filter
from scribe_ledger._proofs import evidence, inclusion, query, ranges, versions
from scribe_ledger._proofs.answer import (
    Included,
    SignedAnswer,
    parse_response,
    parse_write_question,
)
from scribe_ledger._proofs.binary import Proof, Question, Search
from scribe_ledger._proofs.definition import parse_definition
from scribe_ledger._proofs.document import parse_document
from scribe_ledger._proofs.erasure import check_erased
from scribe_ledger._proofs.keys import Keys, parse_valid_changes
from scribe_ledger._proofs.note import check_signature, parse_checkpoint, parse_verifier
from scribe_ledger._proofs.record import PUT, Record, parse_record
from scribe_ledger._proofs.state import encode_state, parse_state
from scribe_ledger._proofs.statement import Head
from scribe_ledger._proofs.stateproof import ShownState, View

type Fields = dict[str, Any]
type Result = tuple[scribe.Checkpoint, Fields]

TESTDATA = Path(__file__).parents[2] / "testdata"
PROOF_CHOICES = TESTDATA / "proof_choice.json"  # see test_proof_choice.py
REREAD = TESTDATA / "reread.json"  # see test_trust_rules.py
TRANSFERS = TESTDATA / "transfers.json"  # see test_transfers.py
AMOUNTS = TESTDATA / "transfer_amounts.json"  # see test_transfer_amounts.py
ANCHORS = TESTDATA / "anchors.json"  # see test_continuations.py
STATEMENT_TRANSFERS = TESTDATA / "statement_transfers.json"  # see test_statement.py
STATE_FILES = TESTDATA / "state_files.json"  # see test_state_files.py
SPANS = TESTDATA / "index_spans.json"
CURSORS = TESTDATA / "cursor.json"
EVIDENCE_PAGES = TESTDATA / "evidence_page.json"  # see test_evidence_page.py
HINTS = TESTDATA / "hints.json"
TIMES = TESTDATA / "times.json"
PATHS = TESTDATA / "paths.json"
OUTCOMES = TESTDATA / "outcomes.json"  # see test_attempts.py
PROVEN_WRITES = TESTDATA / "proven_writes.json"  # see test_proven_writes.py
HOLDS, SWEEPS = TESTDATA / "holds.json", TESTDATA / "sweeps.json"  # see test_holds.py
POSTED = TESTDATA / "posted.json"  # see test_posted.py
DECLINES, TERMS = TESTDATA / "declines.json", TESTDATA / "terms.json"  # see test_accounts.py
IDEMPOTENCY_KEYS = TESTDATA / "idempotency_keys.json"  # see test_idempotency_keys.py


def encode(data: bytes) -> str:
    return b64encode(data).decode()


def number(request: Fields, name: str) -> int | None:
    return int(request[name]) if name in request else None


def value_of(request: Fields) -> bytes | None:
    return b64decode(request["value_b64"]) if "value_b64" in request else None


def describe(record: Record) -> Fields:
    return {
        "op": "put" if record.op == PUT else "delete",
        "seq": str(record.seq),
        "time": str(record.micros),
        "key_b64": encode(record.key),
        "content_type": record.content_type.decode(),
        "principal": record.principal.decode(),
        "value_size": str(record.size),
        "value_sha256": record.digest.hex(),
    }


def describe_checkpoint(checkpoint: scribe.Checkpoint) -> Fields:
    size, root = str(checkpoint.size), checkpoint.root.hex()
    return {"origin": checkpoint.origin, "size": size, "root": root}


def run_checkpoint(proof: str, keys: list[str], request: Fields) -> Result:
    checkpoint = parse_checkpoint(proof)
    check_signature(checkpoint, map(parse_verifier, keys))
    return checkpoint, {}


def run_inclusion(proof: str, keys: list[str], request: Fields) -> Result:
    key, seq = b64decode(request["key_b64"]), number(request, "seq")
    scribe.check_proof(proof, keys, key=key, seq=seq, value=value_of(request))
    record, checkpoint = inclusion.check_inclusion(proof)
    return checkpoint, {"record": describe(record)}


def run_portable(proof: str, keys: list[str], request: Fields) -> Result:
    scribe.check_proof(proof, keys, value=value_of(request))
    record, checkpoint = inclusion.check_portable(proof)
    return checkpoint, {"record": describe(record)}


def run_consistency(proof: str, keys: list[str], request: Fields) -> Result:
    older, newer = (scribe.check_checkpoint(request[name], keys) for name in ("from", "to"))
    scribe.check_consistency(proof, older, newer)
    return newer, {}


def run_latest(proof: str, keys: list[str], request: Fields) -> Result:
    key = b64decode(request["key_b64"])
    page = versions.check_latest(proof, key)
    if "since" in request:
        notes = request["since"], page.checkpoint.note
        old, new = sorted((scribe.check_checkpoint(n, keys) for n in notes), key=lambda c: c.size)
        path = [sibling.hex() for sibling in page.consistency or []]
        link = json.dumps({"from": old.size, "to": new.size, "proof": path})
        scribe.check_consistency(link, old, new)
    else:
        scribe.check_latest(proof, keys, key, min_size=number(request, "min_as_of") or 0)
    result = {"as_of": str(page.as_of), "record": next(map(describe, page.records), None)}
    return page.checkpoint, result | (
        {} if page.value is None else {"value_b64": encode(page.value)}
    )


def run_history(proof: str, keys: list[str], request: Fields) -> Result:
    key, micros = b64decode(request["key_b64"]), number(request, "as_of_time")
    as_of = number(request, "as_of_seq") if micros is None else from_micros(micros)
    history = scribe.check_history(proof, keys, key, as_of=as_of)
    records = [describe(record) for record in versions.check_history(proof, key, as_of).records]
    bounds = {"as_of": str(history.as_of), "from": str(history.from_seq)}
    return history.checkpoint, bounds | {"records": records}


def run_range(proof: str, keys: list[str], request: Fields) -> Result:
    wanted = KeyRange(b64decode(request["start_b64"]), b64decode(request["end_b64"]))
    at_least, seq = number(request, "first_as_of"), number(request, "as_of_seq")
    page = ranges.check_range(proof, wanted, at_least or 0, at_least if seq is None else seq + 1)
    check_signature(page.checkpoint, map(parse_verifier, keys))
    return page.checkpoint, {
        "as_of": str(page.as_of),
        "end_b64": encode(page.keys.end),
        "next": page.cursor,
        "records": [describe(record) for record in page.records],
    }


def run_evidence(proof: str, keys: list[str], request: Fields) -> Result:
    file = scribe.check_evidence(proof, keys, allow_incomplete=True)
    page = scribe.evidence_html(file)
    assert scribe.check_evidence(page, keys, allow_incomplete=True).records == file.records
    encrypted = [describe_encrypted(entry) for entry in file.records if entry.subject_id]
    return file.checkpoint, {
        "id": file.id,
        "records": [describe(record) for record, *_ in evidence.check_document(proof).rows],
        "neighbor_keys_b64": [encode(to_bytes(key, "a key")) for key in file.neighbor_keys],
        "other_records": str(file.other_records),
    } | ({"encrypted": encrypted} if encrypted else {})


def describe_encrypted(entry: scribe.Entry) -> Fields:
    fields = {name: getattr(entry, name) for name in ("subject_id", "content_type", "erased")}
    if entry.value is not None:
        fields |= {"subject": entry.subject, "value_b64": encode(entry.value)}
    return fields | {"seq": str(entry.seq)}


def run_encrypted(proof: str, keys: list[str], request: Fields) -> Result:
    record, checkpoint = inclusion.check_portable(proof)
    check_signature(checkpoint, map(parse_verifier, keys))
    claim = parse_document(json.dumps(request)).take_subject()
    record.check_value(b64decode(request["value_b64"]), claim)
    if record.to_entry(None, None).content_type != request["content_type"]:
        raise scribe.VerificationError
    return checkpoint, {"record": describe(record)}


def run_erasure(proof: str, keys: list[str], request: Fields) -> Result:
    try:
        receipt, is_not_erased = scribe.check_erasure_receipt(proof, keys), False
    except scribe.NotErasedError as error:
        receipt, is_not_erased = error.receipt, True
    if "record_b64" in request:
        covered = parse_record(b64decode(request["record_b64"]))
        check_erased(covered, receipt.subject_id, receipt.erased_through)
    record, _ = inclusion.check_portable(json.loads(proof)["proof"])
    assert (receipt.seq, receipt.time) == (record.seq, record.time)
    result = {
        name: getattr(receipt, name) for name in ("subject_id", "subject", "complete", "hold")
    }
    result |= {"erased_through": str(receipt.erased_through), "record": describe(record)}
    result["not_erased"] = is_not_erased
    return receipt.checkpoint, result


def run_index(proof: str, keys: list[str], request: Fields) -> Result:
    is_page = request.get("page")
    file = None if is_page else scribe.check_evidence(proof, keys, allow_incomplete=True)
    document = parse_document(file.json if file else proof)
    statement = query.check_query(document, Head(document))
    file = file or accept_statement(proof, statement, map(parse_verifier, keys))
    assert isinstance(file.claim, scribe.IndexClaim)
    return file.checkpoint, {
        "id": file.id,
        "size": str(file.claim.size),
        "records": [describe(record) for record, *_ in statement.rows],
        "neighbor_keys_b64": [encode(to_bytes(key, "a key")) for key in file.neighbor_keys],
        "other_rows": str(file.other_rows),
        "uncovered": f"{file.claim.coverage.uncovered}{'' if file.claim.coverage.exact else '+'}",
    }


def run_evidence_v2(proof: str, keys: list[str], request: Fields) -> Result:
    file = scribe.check_evidence(proof, keys, allow_incomplete=True)
    if isinstance(file.claim, scribe.IndexClaim):
        _, result = run_index(proof, keys, request)
        if prefixes := file.claim.limited_to:
            result["prefixes_b64"] = [encode(to_bytes(prefix, "a key")) for prefix in prefixes]
    else:
        _, result = run_evidence(proof, keys, request)
    return file.checkpoint, result | ({"totals": list(file.totals)} if file.totals else {})


def run_stateproof(proof: str, keys: list[str], request: Fields) -> Result:
    def verify(text: str, view: View) -> ShownState:
        decoded = Proof(b64decode(text))
        check_signature(decoded.checkpoint, map(parse_verifier, keys))
        return ShownState(decoded, view)

    view = verify(request["earlier"], View()).view if "earlier" in request else View()
    state = verify(proof, view)
    result: Fields = {"as_of": str(state.size)}
    if "key_b64" in request:
        key = b64decode(request["key_b64"])
        try:
            records, result["all"] = state.find_versions(key)
        except scribe.VerificationError:
            with pytest.raises(scribe.VerificationError):
                state.find_newest(key)
            raise
        assert state.find_newest(key) == next(iter(records), None)
        if records and (opened := state.open(records[0])):
            result["value_b64"] = encode(opened[0])
    else:
        wanted = KeyRange(b64decode(request["start_b64"]), b64decode(request["end_b64"]))
        span, records = state.find_range(wanted, request.get("reverse", False))
        result |= {"start_b64": encode(span.start), "end_b64": encode(span.end)}
    return state.checkpoint, result | {"records": [describe(record) for record in records]}


def run_index_state(proof: str, keys: list[str], request: Fields) -> Result:
    state = ShownState(Proof(b64decode(proof)), View())
    check_signature(state.checkpoint, map(parse_verifier, keys))
    search = Search(request["index"], tuple(request["eq"]), "", "", history=False)
    answer = query.check_state_query(state, search, state.size)
    records = [describe(record) for record in answer.results]
    return state.checkpoint, {"as_of": str(answer.as_of), "records": records}


def to_question(request: Fields) -> Question:
    time = from_micros(int(request["as_of_time"])) if "as_of_time" in request else None
    common = Question(time, limit=int(request["limit"]), reverse=request["reverse"])
    if request["kind"] == "keys":
        return replace(common, keys=[b64decode(key) for key in request["keys_b64"]])
    if request["kind"] == "history":
        return replace(common, history=b64decode(request["key_b64"]))
    if request["kind"] == "query":
        search = Search(request["index"], tuple(request["eq"]), "", "", history=False)
        return replace(common, search=search, cursor=b64decode(request["cursor_b64"]))
    span = KeyRange(b64decode(request["start_b64"]), b64decode(request["end_b64"]))
    if request["kind"] == "changes":
        return replace(common, changes=(span, int(request["first"])))
    return replace(common, range=span)


def run_answer(proof: str, keys: list[str], request: Fields) -> Result:
    shown = Included(parse_response(b64decode(proof)), View())
    befores = [int(seq) for seq in request.get("befores", [])]
    answer = SignedAnswer(shown, to_question(request), b64decode(request["question_b64"]), befores)
    statement = answer.compute_statement()
    for note in shown.checkpoint, answer.compute_note(statement):
        check_signature(note, map(parse_verifier, keys))
    return shown.checkpoint, {
        "as_of": str(shown.size),
        "records": [describe(record) for record in answer.results],
        "statement_b64": encode(statement),
    }


def run_trust(proof: str, keys: list[str], request: Fields) -> Result:
    trusted = Keys()
    result: Fields = {}
    if "state_b64" in request:
        try:
            state = parse_state(decode_text(b64decode(request["state_b64"])))
        except ValueError as error:
            raise scribe.VerificationError from error
        assert parse_state(encode_state(state).decode()) == state
        trusted, result["pin"] = state.keys, describe_checkpoint(state.pin)
    trusted = trusted.with_given(map(parse_verifier, keys))
    trusted = trusted.follow(parse_valid_changes(request["changes"]))
    now, checkpoint = parse_time(request["now"]), parse_checkpoint(proof)
    trusted.check(checkpoint, now)
    valid = (verifier.text for verifier, until in trusted.current if not until or now < until)
    return checkpoint, result | {"trusted": sorted(valid)}


RUNNERS: dict[str, Callable[[str, list[str], Fields], Result]] = {
    name.removeprefix("run_"): run for name, run in globals().items() if name.startswith("run_")
}
VECTORS = [
    pytest.param(path.stem, vector, id=f"{path.stem}: {vector['name']}")
    for path in sorted(TESTDATA.glob("*.json"))
    if path not in (SPANS, HINTS, CURSORS, PROOF_CHOICES, REREAD, TRANSFERS, AMOUNTS, TIMES, PATHS)
    and path not in (IDEMPOTENCY_KEYS, EVIDENCE_PAGES, ANCHORS, STATEMENT_TRANSFERS, STATE_FILES)
    and path not in (OUTCOMES, PROVEN_WRITES, HOLDS, SWEEPS, POSTED, DECLINES, TERMS)
    for vector in json.loads(path.read_bytes())
]


def test_every_kind_has_vectors() -> None:
    assert {vector.values[0] for vector in VECTORS} == set(RUNNERS)


@pytest.mark.parametrize(("kind", "vector"), VECTORS)
def test_vector(kind: str, vector: Fields) -> None:
    arguments = vector["proof"], vector["keys"], vector["request"]
    if vector.get("reject"):
        kind_of_error: type[Exception] = scribe.VerificationError
        if vector.get("too_old") or vector["name"].endswith("format 3"):
            kind_of_error = scribe.ClientTooOldError
        elif vector.get("inconclusive"):
            kind_of_error = scribe.InconclusiveError
        with pytest.raises(kind_of_error) as raised:
            RUNNERS[kind](*arguments)
        if kind != "inclusion":  # Go checks that kind only as a server's response.
            assert vector.get("inconclusive") or raised.type is not scribe.UnknownKeyError
    else:
        checkpoint, result = RUNNERS[kind](*arguments)
        assert {"checkpoint": describe_checkpoint(checkpoint)} | result == vector["want"]


@pytest.mark.parametrize(("kind", "flags"), [(2, 0), (1, 8)], ids=["range", "as of a time"])
def test_write_question_is_about_keys(kind: int, flags: int) -> None:
    fields = bytes(16) + b"\x00\x00\x01\x01k\x05"  # a nonce, no sizes, and k before seq 5
    assert parse_write_question(bytes([1, 0]) + fields) == (Question(keys=[b"k"]), [5])
    with pytest.raises(scribe.VerificationError, match="answers another question"):
        parse_write_question(bytes([kind, flags]) + fields)


@pytest.mark.parametrize("vector", json.loads(SPANS.read_bytes()), ids=lambda v: v["name"])
def test_span(vector: Fields) -> None:
    def compute() -> KeyRange:
        definition = parse_definition(vector["definition"])
        return definition.compute_span(tuple(vector["eq"]), vector["from"], vector["to"])

    if vector.get("reject"):
        with pytest.raises(scribe.VerificationError):
            compute()
    else:
        assert compute() == KeyRange(b64decode(vector["start_b64"]), b64decode(vector["end_b64"]))


@pytest.mark.parametrize("vector", json.loads(HINTS.read_bytes()), ids=lambda v: v["filter"])
def test_hint(vector: Fields) -> None:
    _, hint = compile_filter(vector["filter"])
    assert hint == vector["hint"]


@pytest.mark.parametrize(
    "text",
    [
        "2026-03-01T24:00:00.000000Z",
        "2026-W09-7T09:30:00.000000Z",
        "20260301T093000.0000000000Z",
        "2026-03-01T09:30:00,000000Z",
    ],
)
def test_ledger_time_has_one_spelling(text: str) -> None:
    assert datetime.fromisoformat(text)
    with pytest.raises(ValueError, match="invalid time"):
        parse_time(text)


@pytest.mark.parametrize("vector", json.loads(TIMES.read_bytes())["forms"])
def test_time_form(vector: Fields) -> None:
    test, _ = compile_filter(f'at == date("{vector["utc"] or "2026-04-01"}")')
    verdict = test(json.dumps({"at": vector["text"]}).encode())
    assert (verdict.is_match, verdict.cause == "time") == (bool(vector["utc"]), not vector["utc"])


@pytest.mark.parametrize("vector", json.loads(TIMES.read_bytes())["verdicts"])
def test_time_verdict(vector: Fields) -> None:
    test, _ = compile_filter(vector["filter"])
    verdict = test(vector["value"].encode())
    assert (verdict.is_match, verdict.cause == "time") == (vector["matches"], vector["counted"])


@pytest.mark.parametrize("vector", json.loads(PATHS.read_bytes()))
def test_path_verdict(vector: Fields) -> None:
    test, _ = compile_filter(vector["filter"])
    verdict = test(vector["value"].encode())
    assert (verdict.is_match, verdict.cause) == (vector["matches"], vector["cause"])
