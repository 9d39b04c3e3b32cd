"""Puts, deletes and batches."""

import json
import os
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ._attempts import Attempts
from ._balances import MAX_BALANCE_BYTES
from ._calls import Call, Calls
from ._encoding import clean_header, decode_key, parse_time
from ._errors import (
    AddRejectedError,
    InconclusiveError,
    OutcomeUnknownError,
    ProtocolError,
    ScribeError,
    ServerError,
    UnavailableError,
    VerificationError,
    outcome_unknown,
    server_error,
    unproven_write,
)
from ._operations import Operation, encode_batch
from ._own_writes import Pending
from ._proof_fetcher import MAX_PROOF_BYTES
from ._results import Receipt
from ._streams import Spool
from ._transport import Transport
from ._unproven import is_missing_proof, repeat_until_proven
from ._wire import Params, Request, Response, build_target, parse_uint, parsing, position_header
from ._write_checks import WriteChecks, parse_claim

_MAX_RECEIPT_BYTES = 1 << 20
_MAX_KEY_BYTES = 64
# Declares that the client can check a put that has inherited the subject of its key.
INHERIT_HEADER = {"X-Scribe-Inherit-Subject": "1"}


def generate_idempotency_key() -> str:
    return os.urandom(16).hex()


def clean_idempotency_key(key: str) -> str:
    return clean_header(key, "idempotency_key", _MAX_KEY_BYTES)


class Writes:
    def __init__(
        self,
        transport: Transport,
        checks: WriteChecks | None,
        *,
        commit_adds: bool,
        prove_writes: bool,
    ) -> None:
        self.transport, self.checks = transport, checks
        self.proves_all = prove_writes and checks is not None
        self.calls = Calls()
        self.commit_header = {"X-Scribe-Commit": "1"} if checks or commit_adds else {}

    def begin_call(self, idempotency_key: str | None) -> Call:
        """Start a call, with a generated key if there is none."""
        key = generate_idempotency_key() if idempotency_key is None else idempotency_key
        call = self.calls.begin(clean_idempotency_key(key), is_new_key=idempotency_key is None)
        if key != call.key and len(key.encode()) <= _MAX_KEY_BYTES:
            call.untrimmed_key = key
        return call

    async def resolve_key(self, call: Call) -> None:
        """Give a call its untrimmed key, if the ledger remembers a write under that spelling.

        See docs/reference/retries.md#white-space.
        """
        if call.untrimmed_key is None:
            return
        if await self.find_outcome(call.untrimmed_key):
            call.key = call.untrimmed_key
        call.untrimmed_key = None

    async def _check_key(self, call: Call) -> None:
        """Stop a write that the ledger would apply again, because a header trims its key."""
        await self.resolve_key(call)
        if call.key != clean_idempotency_key(call.key):
            message = (
                f"422 idempotency_mismatch: a write was applied under the idempotency key "
                f"{call.key!r} with its white space, so this request was not sent"
            )
            raise server_error(message, 422, "idempotency_mismatch")

    def begin_write(self, idempotency_key: str, *, may_repeat: bool) -> Pending:
        """Return what the client knows before the first attempt of a write."""
        if self.checks:
            return self.checks.own.begin(idempotency_key, may_repeat=may_repeat)
        return Pending(idempotency_key, 0, may_repeat)

    async def write(
        self, op: Operation, call: Call, prove: bool, spool: Spool | None = None
    ) -> Receipt:
        """Send a put or a delete. A spool replaces the value."""
        prove = prove or self.proves_all
        return await self.run(call, partial(self._write, call, op, prove, spool), prove=prove)

    async def batch(
        self,
        ops: Sequence[Operation],
        call: Call,
        *,
        prove: bool = False,
        position: str | None = None,
    ) -> Receipt:
        prove = prove or self.proves_all
        return await self.run(call, partial(self._batch, call, ops, prove, position), prove=prove)

    async def run[T](
        self, call: Call, send: Callable[[Pending, Attempts], Awaitable[T]], *, prove: bool
    ) -> T:
        """Make a write that has an idempotency key, and repeat it while its proof is missing."""
        with self.calls.track(call):
            await self._check_key(call)
            if prove:
                await self.transport.clear_first_endpoint()

            write = self.begin_write(call.key, may_repeat=not call.is_new_key)
            return await repeat_until_proven(self.transport, partial(send, write))

    async def _write(
        self,
        call: Call,
        op: Operation,
        prove: bool,
        spool: Spool | None,
        write: Pending,
        attempts: Attempts,
    ) -> Receipt:
        # A server or proxy that ignored the header would store plaintext, but not on this route.
        route = "/v1/erasable/" if op.subject else "/v1/kv/"
        params: Params = {"wait": "checkpoint"} if prove else {}
        if attached := self.checks and self.checks.attach():
            params |= await attached.request([op], prove, "encrypted")
        request = Request(op.kind.upper(), build_target(route, op.key, params), attempts=attempts)
        if op.kind == "put":
            request.body = spool or op.value
        if op.content_type:
            request.headers["Content-Type"] = op.content_type
        if op.subject:
            request.headers["X-Scribe-Subject"] = op.subject
        if op.no_subject:
            request.headers["X-Scribe-No-Subject"] = "1"
        if op.if_seq is not None:
            request.headers["If-Match"] = f'"{op.if_seq}{"-erased" if op.is_erased else ""}"'
        if op.if_exists:
            request.headers["If-Match"] = "*"
        if op.if_absent:
            request.headers["If-None-Match"] = "*"
        self.identify(request, call)
        request.is_proven = prove or bool(op.subject)
        response = await self._send(request, call, write, [op])
        try:
            with parsing("receipt"):
                fields = json.loads(response.body)
                claim = parse_claim(fields)
            if prove and not claim.proof:
                cause = fields.get("proof_missing", "no reason was given")
                missing = f"the receipt has no proof: {cause!r:.200}"
                if not self.checks:
                    raise ProtocolError(missing)
                # A forged receipt must fail immediately, and not pass for an outage of the signer.
                await self.checks.check_receipt(write, op, claim, spool)
                raise UnavailableError(missing)
            if self.checks and attached:
                await attached.receive(fields)
                if not claim.proof:
                    await self.checks.prove_encrypted([claim.appended(op, spool)], attached.shown)
                receipt = await self.checks.check_receipt(write, op, claim, spool, attached)
            else:
                receipt = Receipt(claim.seq, claim.time, proof=claim.proof)
            return _mark_replay(receipt, response)
        except Exception as error:  # No failure after a receipt may look like a rejection.
            raise self.convert_failed_check(write, error, prove=prove) from error

    async def _batch(
        self,
        call: Call,
        ops: Sequence[Operation],
        prove: bool,
        position: str | None,
        write: Pending,
        attempts: Attempts,
    ) -> Receipt:
        headers = (
            position_header(position) | {"Content-Type": "application/json"} | self.commit_header
        )
        attached = self.checks and self.checks.attach()
        params = await attached.request(ops, prove, "entries") if attached else None
        target = build_target("/v1/batch", params=params)
        request = Request("POST", target, headers, encode_batch(ops))
        self.identify(request, call)
        request.attempts = attempts
        request.is_write = any(op.kind != "check" for op in ops)
        request.is_proven = prove or any(op.subject for op in ops)
        response = await self._send(request, call, write, ops)
        try:
            receipt, fields = _parse_batch_receipt(response.body, ops)
            if self.checks and attached:
                await attached.receive(fields)
                receipt = await self.checks.check_batch(write, ops, receipt, attached, prove=prove)
            return _mark_replay(receipt, response)
        except Exception as error:  # No failure after a receipt may look like a rejection.
            if not request.is_write:
                raise
            raise self.convert_failed_check(write, error, prove=prove) from error

    async def find_outcome(self, idempotency_key: str) -> Receipt | None:
        """Look up what a write appended. No proof covers the response."""
        target = build_target("/v1/idempotency/", idempotency_key.encode())
        try:
            response = await self.transport.send(Request("GET", target, limit=_MAX_RECEIPT_BYTES))
        except ServerError as error:
            if error.code != "idempotency_key_not_found":
                raise
            return None
        with parsing("outcome"):
            fields = json.loads(response.body)
            seq, count = parse_uint(fields["first_seq"]), parse_uint(fields["count"])
            time, balances = parse_time(fields["time"]), parse_balances(fields.get("balances", []))
            return Receipt(seq, time, count, repeated=True, balances=balances, replayed=True)

    def identify(self, request: Request, call: Call) -> None:
        """Make a request a write with the idempotency key of a call."""
        # The ledger needs a generated key only while the retries last, but a caller may finish a
        # transaction later.
        if call.is_new_key and not call.is_transaction:
            request.headers |= self.transport.retention_header()
        request.headers["Idempotency-Key"] = call.key
        request.headers |= INHERIT_HEADER
        request.is_write, request.limit = True, MAX_PROOF_BYTES

    async def _send(
        self, request: Request, call: Call, write: Pending, ops: Sequence[Operation]
    ) -> Response:
        """Send a write, and verify its rejection.

        If the key's current state does not explain the rejection, the key may have changed since.
        The write is then sent once more, and a state since the first proof must explain the second.
        """
        since = None
        while True:
            try:
                return await call.send(self.transport, request)
            except ServerError as error:
                _name_rejected_add(error, ops)
                if not self.checks:
                    raise
                rejection = error
            finally:
                if self.checks and call.may_be_applied:
                    self.checks.own.keep_unsettled(write)
            try:
                if await self.checks.is_justified(rejection, ops, since):
                    raise rejection
                if since is not None:
                    raise unjustified(rejection, self.transport)
            except (VerificationError, InconclusiveError) as error:
                if not request.is_write:
                    raise
                raise self._unknown(write, error) from error
            since = self.checks.own.known_size

    def convert_failed_check(
        self, write: Pending, cause: Exception, *, prove: bool
    ) -> OutcomeUnknownError:
        """Return the error of a write whose receipt has arrived, but is not accepted."""
        if not prove or not self.checks or not is_missing_proof(cause):
            return self._unknown(write, cause)

        self.checks.own.keep_unsettled(write)
        return unproven_write(cause, write.idempotency_key)

    def _unknown(self, write: Pending, cause: Exception) -> OutcomeUnknownError:
        if self.checks:
            self.checks.own.keep_unsettled(write)
        return outcome_unknown(cause, write.idempotency_key)


def unjustified(rejection: ServerError, transport: Transport) -> ScribeError:
    """Return the error for a rejection that the key's proven state does not justify."""
    if transport.has_used_archive:
        # Only a member rejects writes, and the proven state may be older than the member's.
        return InconclusiveError(
            "the server rejected the write, and an archive reader that may lag has served the "
            "key's state; send writes only to members"
        )
    return VerificationError(f"the key's proven state contradicts the rejection {rejection}")


def _mark_replay(receipt: Receipt, response: Response) -> Receipt:
    is_replay = response.headers.get("X-Scribe-Replayed") == "1"
    return replace(receipt, replayed=True) if is_replay else receipt


def _name_rejected_add(error: ServerError, ops: Sequence[Operation]) -> None:
    """Set the key of an AddRejectedError, which the response identifies only by its index."""
    index = error.op_index or 0
    if isinstance(error, AddRejectedError) and 0 <= index < len(ops):
        error.key = decode_key(ops[index].key)


def _parse_batch_receipt(
    document: bytes, ops: Sequence[Operation]
) -> tuple[Receipt, dict[str, Any]]:
    """Return the receipt of a batch, and all fields of its document."""
    kinds = [op.kind for op in ops]
    with parsing("receipt"):
        fields = json.loads(document.decode())
        return _to_receipt(fields, len(ops) - kinds.count("check"), kinds.count("add")), fields


def _to_receipt(fields: dict[str, Any], count: int, adds: int) -> Receipt:
    if fields["count"] != count:
        raise ValueError(f"it does not count {count} writes")
    if count == 0:
        return Receipt(parse_uint(fields["tree_size"]), None, 0)
    if len(balances := parse_balances(fields.get("balances", []))) != adds:
        raise ValueError(f"it does not have {adds} balances")
    seq, time = parse_uint(fields["first_seq"]), parse_time(fields["time"])
    return Receipt(seq, time, count, balances=balances)


def parse_balances(texts: list[str]) -> tuple[int, ...]:
    balances = tuple(int(text[:MAX_BALANCE_BYTES]) for text in texts)
    if list(map(str, balances)) != texts:
        raise ValueError("a balance is not a decimal integer")
    return balances
