"""The API of the package. `Client` runs the same methods with blocking I/O."""

from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack
from datetime import datetime, timedelta
from functools import partial
from itertools import islice
from typing import Any

from ._access import excusing_replacement
from ._consistency import LINEARIZABLE, Consistency
from ._credentials import DEFAULT_ENDPOINT, Credentials, parse_endpoints
from ._encoding import (
    AsOf,
    FileName,
    Key,
    KeyRange,
    Value,
    check_as_of,
    check_int,
    decode_key,
    encode_key,
    encode_keys,
    seq_after,
    to_bytes,
    to_seconds,
)
from ._given_keys import GivenKeys, Verify
from ._io import IO, AsyncIO
from ._lazy import component
from ._operations import NO_JSON, Add, Delete, Operation, Put
from ._proof_choice import ProofOptions
from ._proof_fetcher import ProofFetcher
from ._proofs.policy import Policy
from ._reads import Entries, Listing, Reads, StartList, take
from ._results import (
    Audited,
    Checkpoint,
    Entry,
    ErasureReceipt,
    EvidenceClaim,
    EvidenceFile,
    Index,
    IndexCoverage,
    IndexField,
    Proven,
    Receipt,
    SubjectStatus,
    TransactionResult,
    TransferResult,
)
from ._retired import repeat_if_retired
from ._route import Route
from ._stale_reads import Bound, StaleReads
from ._streams import Source, Spool, ValueStream
from ._subjects import Subjects, to_target
from ._transaction import AsyncTransaction, transact
from ._transport import Transport
from ._trust import Trust
from ._verification import Verification
from ._writer import AsyncWriter, OnResult, flush_writers
lazy from ._accounts import Change, Limit, Unit, change_terms, fetch_unit, to_limits
lazy from ._answer_log import AnswerLog
lazy from ._audits import add_confirmation, check_audited
lazy from ._complete import Omissions, require_complete
lazy from ._erasure_receipt import require_erasure
lazy from ._evidence_request import Form, request_evidence, request_index_evidence
lazy from ._expiry import Expiry, expire, resume_expiry
lazy from ._indexes import (
    Equal,
    IndexValue,
    OnCoverage,
    add_index,
    drop_index,
    list_indexes,
    rebuild_index,
    to_search,
    warn_if_incomplete,
)
lazy from ._key_chain import add_key_chain
lazy from ._paging import list_history, list_query, list_range
lazy from ._plaintext_error import require_no_plaintext
lazy from ._posted import OpenHold, PostedLine, read_open_holds, read_posted_lines
lazy from ._proofs.audit import load_auditor
lazy from ._statefile import StateFile
lazy from ._statement import StatementLine, Statements
lazy from ._subject_records import OnSkip, read_plaintext_keys, read_records
lazy from ._tenants import KeyRole, Tenant, TenantClosure, Tenants
lazy from ._terms import TermsResult
lazy from ._transfer_outcomes import Outcomes
lazy from ._transfer_records import (
    Capture,
    Increase,
    Reserve,
    Step,
    Sweep,
    Transfer,
    TransferRequest,
    Void,
)
lazy from ._transfers import MAX_TRANSFERS, Transfers
lazy from ._watch import ErasureCallbacks, OnErasure, flatten
lazy from ._writes import Writes


class AsyncClient:
    """A client for asyncio, which the tasks of one event loop can share.

    Args:
        endpoints: The URLs of one or more nodes.
        verify: The ledger's verifier key, the `Path` of a file with keys, or a list of them. With
            it, every result is checked against a signed checkpoint.
        state_file: Keeps the trusted keys and the newest checkpoint across restarts.
        max_age: Rejects a read unless its checkpoint has an entry this recent, in seconds.
        access_key: The secret of an access key, or the `Path` of a file that holds it.
        ca_file: The trusted CAs in PEM. The default is the system's.
        cert_file: A client certificate in PEM.
        key_file: Its private key, unless `cert_file` contains it.
        timeout: The seconds for which an endpoint may be silent before the next one is tried.
        attempts: How often a call tries each endpoint.
        policy: A witness policy, as text or a `Path`. Every checkpoint needs its cosignatures.
        proxy: The URL of an HTTP forward proxy.
        headers: Added to every request. They can replace the User-Agent.
        signed_answers: Accepts a member's signature that a result is complete and current, as an
            access key with prefixes always does. Set it if a gateway adds such a key.
        answer_log: A file to which signed answers are appended, so that an audit can check them.
            The logger `scribe_ledger` gets a warning if it stays empty.
        answer_sample: The fraction of the answers to keep, which are chosen at random.
        prove_writes: With `verify`, every write waits for its proof. If this is False, a receipt is
            only the server's claim, unless the call has `prove`.
        commit_adds: Makes the record of each add commit to its request, as `verify` always does.
        no_sharing: Gives every call requests of its own, which are sent in its thread or task. By
            default, concurrent transfers may share a request, which lacks their context variables.
            Set it to keep each call in its own trace. It costs throughput.

    The files of `access_key`, `ca_file`, `cert_file` and `key_file` are reread when they change.
    Those of `verify` and `state_file` are reread when the client meets an untrusted checkpoint.
    """

    _io_layer: type[IO] = AsyncIO

    def __init__(
        self,
        endpoints: str | Iterable[str] = DEFAULT_ENDPOINT,
        *,
        verify: Verify | None = None,
        state_file: FileName | None = None,
        max_age: float | timedelta | None = None,
        access_key: FileName | None = None,
        ca_file: FileName | None = None,
        cert_file: FileName | None = None,
        key_file: FileName | None = None,
        timeout: float | timedelta = 15,
        attempts: int = 5,
        policy: FileName | None = None,
        proxy: str | None = None,
        headers: Mapping[str, str] | None = None,
        signed_answers: bool = False,
        answer_log: FileName | None = None,
        answer_sample: float = 1.0,
        prove_writes: bool = True,
        commit_adds: bool = False,
        no_sharing: bool = False,
    ) -> None:
        check_int(attempts, "attempts", least=1)
        urls = parse_endpoints(endpoints)
        credentials = Credentials(urls, access_key, ca_file, cert_file, key_file)
        route = Route(urls, credentials, proxy, headers or {})
        layer, seconds = self._io_layer(route), to_seconds(timeout, "timeout")
        transport = Transport(layer, urls, route, seconds, attempts, can_share=not no_sharing)
        self._transport = transport
        self._fetcher = fetcher = ProofFetcher(transport)
        self._trust: Trust | None = None
        if verify is not None or state_file is not None:
            given = None if verify is None else GivenKeys(verify)
            file = None if state_file is None else StateFile(state_file)
            witnesses = None if policy is None else Policy(policy)
            self._trust = Trust(transport, fetcher, given, file, witnesses)
            transport.guard = self._trust
        elif max_age is not None:
            raise ValueError("max_age requires verify")
        elif policy is not None:
            raise ValueError("policy requires verify")
        elif signed_answers:
            raise ValueError("signed_answers requires verify")
        elif answer_log is not None:
            raise ValueError("answer_log requires verify")
        self._subjects = Subjects(transport, fetcher, self._trust)
        verified = None
        if self._trust:
            age = None if max_age is None else to_seconds(max_age, "max_age")
            log = None if answer_log is None else AnswerLog(answer_log, answer_sample, layer)
            options = ProofOptions(signed_answers=signed_answers)
            verified = Verification(
                transport, fetcher, self._trust, self._subjects, options, age, log
            )
        self._verified = verified
        self._reads = verified.reads if verified else Reads(transport)
        self._stale = StaleReads(verified.signed_times if verified else None)
        self._commit_adds, self._prove_writes = commit_adds, prove_writes

    @component
    def _statements(self) -> Statements:
        checks = self._verified.statements if self._verified else None
        return Statements(self._transport, self._reads, checks)

    @component
    def _tenants(self) -> Tenants:
        return Tenants(self._transport)

    @component
    def _writes(self) -> Writes:
        checks = self._verified.writes if self._verified else None
        return Writes(
            self._transport, checks, commit_adds=self._commit_adds, prove_writes=self._prove_writes
        )

    @component
    def _transfers(self) -> Transfers:
        verified = self._verified
        outcomes = Outcomes(self._transport, self._reads, verified.amounts if verified else None)
        return Transfers(self._writes, verified.transfers if verified else None, outcomes)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Flush the client's writers, and close all connections."""
        try:
            await flush_writers(self._transport)
        finally:
            if self._verified and self._verified.log:
                self._verified.log.finish()
            await self._transport.close()

    @property
    def pin(self) -> Checkpoint | None:
        """The newest checkpoint that the client has accepted."""
        return self._trust.pin if self._trust else None

    async def accept_loss(self) -> range:
        """Continue after a `LostTailError`, and return the seqs that were lost, if any.

        It replaces the pin, also in the state file, and keeps the keys. It accepts no fork. After a
        restore, the client needs the ledger's new key. Running clients that share the state file
        continue too.
        """
        if not self._trust:
            raise ValueError("accept_loss requires verify")
        return await self._trust.accept_loss()

    async def put(
        self,
        key: Key,
        value: Value | None = None,
        *,
        json: Any = NO_JSON,
        content_type: str | None = None,
        subject: str | None = None,
        no_subject: bool = False,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
        idempotency_key: str | None = None,
        prove: bool = False,
    ) -> Receipt:
        """Append a version of a key: either `value`, or `json` encoded as JSON.

        With `if_seq`, the key must be live at that version, with `if_exists` at any version, and
        with `if_absent` it must not be live; otherwise ConditionFailedError is raised. Calls with
        one `idempotency_key` are applied once. A verifying client proves the write, and returns
        the proof in the receipt. `prove` asks for it without `verify` or `prove_writes`.

        With `subject`, the value is encrypted, so that `erase` can make it unreadable. Without,
        it inherits the subject of its key, unless `no_subject` is set.
        """
        op = Put(
            key,
            value,
            json=json,
            content_type=content_type,
            subject=subject,
            no_subject=no_subject,
            if_seq=if_seq,
            if_absent=if_absent,
            if_exists=if_exists,
        )
        return await self._writes.write(op, self._writes.begin_call(idempotency_key), prove)

    async def put_stream(
        self,
        key: Key,
        source: Source,
        *,
        content_type: str | None = None,
        subject: str | None = None,
        no_subject: bool = False,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
        idempotency_key: str | None = None,
        prove: bool = False,
    ) -> Receipt:
        """Like `put`, but read the value from a binary file or an iterable of bytes."""
        op = Put(
            key,
            b"",
            content_type=content_type,
            subject=subject,
            no_subject=no_subject,
            if_seq=if_seq,
            if_absent=if_absent,
            if_exists=if_exists,
        )
        call, spool = self._writes.begin_call(idempotency_key), Spool()
        with spool.file:
            await spool.fill(source, self._transport.io)
            return await self._writes.write(op, call, prove, spool)

    async def delete(
        self,
        key: Key,
        *,
        if_seq: int | str | None = None,
        if_exists: bool = False,
        idempotency_key: str | None = None,
        prove: bool = False,
    ) -> Receipt:
        """Append a tombstone, like `put`. Raise NotFoundError if the key has no live version."""
        op = Delete(key, if_seq=if_seq, if_exists=if_exists)
        return await self._writes.write(op, self._writes.begin_call(idempotency_key), prove)

    async def add(
        self,
        key: Key,
        amount: int,
        *,
        min: int | None = None,
        max: int | None = None,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
        idempotency_key: str | None = None,
        prove: bool = False,
    ) -> Receipt:
        """Apply a batch of one `Add`. The receipt has the new `balance`."""
        op = Add(
            key, amount, min=min, max=max, if_seq=if_seq, if_absent=if_absent, if_exists=if_exists
        )
        return await self.batch([op], idempotency_key=idempotency_key, prove=prove)

    async def batch(
        self, ops: Iterable[Operation], *, idempotency_key: str | None = None, prove: bool = False
    ) -> Receipt:
        """Apply all operations or none. Their conditions see the state before the batch.

        A verifying client proves the entries, conditions and balances. Without `prove_writes`, it
        does so only with `prove`.
        """
        call, ops = self._writes.begin_call(idempotency_key), list(ops)
        if not ops:
            raise ValueError("a batch needs at least one operation")
        if not all(isinstance(op, Operation) for op in ops):
            raise TypeError("the operations of a batch must be Add, Put, Delete or Check")
        if any(isinstance(op, Add) and op.force for op in ops):
            raise ValueError("only the add of a transfer can have force")
        if prove and not self._trust:
            raise ValueError("proving a batch requires verify")
        return await self._writes.batch(ops, call, prove=prove)

    async def transfer(
        self, key: Key, adds: Sequence[Add], *, data: Any = None, subject: str | None = None
    ) -> TransferResult:
        """Move amounts between balances. The key has one outcome, however often it is submitted.

        The amounts must sum to 0, and an add can have only `min`, `max`, `if_exists` and `force`.
        The record under `key` keeps the outcome, the adds and `data`, which is any JSON value. With
        `subject`, the data is encrypted, so that `erase` can make it unreadable.

        A decline and a conflict are results. After an OutcomeUnknownError, repeat the call. At most
        one call is told "applied", and after a crash or an unknown outcome possibly none.
        A verifying client proves the result. Concurrent calls have no order, and share requests
        unless `no_sharing` is set.
        """
        request = TransferRequest(Transfer(key, adds, data=data, subject=subject))
        return await self._transfers.run_one(request)

    async def transfer_many(self, transfers: Iterable[Step]) -> list[TransferResult]:
        """Decide up to 10,000 transfers in order, in few requests, and return the result of each.

        Each element is a Transfer, Reserve, Increase, Capture, Void or Sweep.

        An invalid transfer fails the call before anything is sent. Any other failure is the outcome
        "unknown" of the transfers that it affects. Later transfers may overtake an unknown one, but
        none is declined for an account of that transfer: it is unknown too.
        """
        requests = [TransferRequest(transfer) for transfer in islice(transfers, MAX_TRANSFERS + 1)]
        if len(requests) > MAX_TRANSFERS:
            raise ValueError(f"a call can have at most {MAX_TRANSFERS} transfers")
        return await self._transfers.run(requests)

    async def reserve(
        self,
        key: Key,
        debit: Add,
        timeout: float | timedelta,  # noqa: ASYNC109  # It limits the hold, and not the call.
        *,
        data: Any = None,
        subject: str | None = None,
    ) -> TransferResult:
        """Hold the amount of a debit, so that its account cannot spend it. It needs account rules.

        This is a transfer from the account to its key followed by "+held". After `timeout` seconds,
        `scribe holds expire` may void the hold. If `void` came first, the result is "declined".
        """
        request = TransferRequest(Reserve(key, debit, timeout, data=data, subject=subject))
        return await self._transfers.run_one(request)

    async def increase(
        self,
        key: Key,
        step: str,
        amount: int,
        *,
        force: bool = False,
        data: Any = None,
        subject: str | None = None,
    ) -> TransferResult:
        """Add an amount to the hold that was reserved under `key`. Its deadline stays the same.

        `step` is an id with one outcome among the hold's increases and partial captures. The debit
        can be declined like any other, and `force` is that of `Add`. The result is "conflict" if
        the hold was declined or is closed. After a HoldNotFoundError, repeat the call later.
        """
        increase = Increase(key, step, amount, force=force, data=data, subject=subject)
        return await self._transfers.run_one(TransferRequest(increase))

    async def capture(
        self,
        key: Key,
        adds: Sequence[Add],
        *,
        step: str | None = None,
        exceed: bool = False,
        force: bool = False,
        data: Any = None,
        subject: str | None = None,
    ) -> TransferResult:
        """Pay `adds` from the hold that was reserved under `key`.

        With the id `step`, the capture is partial, and the hold stays open. Without it, the capture
        is final: it closes the hold, and returns the rest to the payer. With `exceed`, a final
        capture may pay more than is left. That debit keeps the payer's limits, unless `force` is
        set, which implies `exceed`.

        The result is "conflict" if the hold was declined, if the step has other content, or if
        another call has closed the hold. The result's `reason` then says how it was closed.
        A capture is never declined: HoldNotFoundError, HoldExceededError and the rejection of an
        add append nothing, and leave the hold as it is.
        """
        capture = Capture(
            key, adds, step=step, exceed=exceed, force=force, data=data, subject=subject
        )
        return await self._transfers.run_one(TransferRequest(capture))

    async def void(self, key: Key, *, data: Any = None) -> TransferResult:
        """Close the hold that was reserved under `key`, and return what is left to its payer.

        The result is "conflict" after a final capture. It is "declined" if the reservation was
        declined or has not arrived; then no reservation under `key` will ever hold money.
        The record keeps `data`, which a repetition need not match.
        """
        return await self._transfers.run_one(TransferRequest(Void(key, data=data)))

    async def sweep(
        self,
        key: Key,
        from_: Key,
        to: Key,
        *,
        up_to: int | None = None,
        data: Any = None,
        subject: str | None = None,
    ) -> TransferResult:
        """Transfer what an account has above 0 and above its minimum, but at most `up_to`.

        The node chooses the amount, which the result has as `swept`. The key has one outcome, as in
        `transfer`, also if the account is empty. That nothing more was available is not proven.
        """
        sweep = Sweep(key, from_, to, up_to=up_to, data=data, subject=subject)
        return await self._transfers.run_one(TransferRequest(sweep))

    async def unit(self, account: Key) -> Unit:
        """Return the unit and the scale that an account's book gives it, as the server claims."""
        return await fetch_unit(self._transport, encode_key(account))

    async def limit_account(
        self,
        key: Key,
        *,
        min: Limit | None = None,
        max: Limit | None = None,
        idempotency_key: str | None = None,
    ) -> TermsResult:
        """Give an account its own bounds, in place of those of its book. None keeps a bound.

        A bound is an int, "none" for no bound at all, or "rules" for that of the book again.

        This and the other changes of terms need a book that the node decides, and an access key
        that its rules name or an admin. A verifying client proves the change, but not a rejection.
        """
        return await change_terms(self._writes, key, to_limits(min, max), idempotency_key)

    async def freeze_account(self, key: Key, *, idempotency_key: str | None = None) -> TermsResult:
        """Decline the debits of an account, except for forced ones. Its holds can be captured."""
        return await change_terms(self._writes, key, Change(state="frozen"), idempotency_key)

    async def unfreeze_account(
        self, key: Key, *, idempotency_key: str | None = None
    ) -> TermsResult:
        """End the freeze of an account. A closed account raises AddRejectedError."""
        return await change_terms(self._writes, key, Change(state="open"), idempotency_key)

    async def close_account(self, key: Key, *, idempotency_key: str | None = None) -> TermsResult:
        """Decline all debits and credits of an account. Its balance and held amount must be 0."""
        return await change_terms(self._writes, key, Change(state="closed"), idempotency_key)

    async def reopen_account(self, key: Key, *, idempotency_key: str | None = None) -> TermsResult:
        """Open an account again, whether it is closed or frozen."""
        change = Change(state="open", reopen=True)
        return await change_terms(self._writes, key, change, idempotency_key)

    async def evidence(
        self,
        prefix: Key = "",
        *,
        start: Key = "",
        end: Key = "",
        partial_prefix: bool = False,
        history: bool = False,
        values: bool = True,
        as_of_time: datetime | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        index: str | None = None,
        eq: Equal = (),
        from_: IndexValue | None = None,
        to: IndexValue | None = None,
        as_of: AsOf = None,
        totals: str | Iterable[str] = (),
        neighbors: bool = False,
        auditor: FileName | None = None,
        audit_timeout: float | timedelta = 600,
        allow_incomplete: bool = False,
    ) -> EvidenceFile:
        """Return records with proof that none is altered or missing, for others to check.

        `EvidenceClaim` describes the arguments. A period without an end ends now. Without `verify`,
        the evidence is checked against the key that the server names.

        All keys, or a prefix without a final separator, raise ServerError with the code
        unsafe_prefix unless `partial_prefix` is set: "customers/4" also selects "customers/42/".

        With `index`, the records are those of a `query`, and `eq`, `from_`, `to` and `as_of` take
        the place of the keys and the period. If the index could not evaluate some documents, the
        call raises IncompleteError, unless `allow_incomplete` is set.

        `totals` names the JSON fields that the page adds up; "$" is the whole value. With
        `neighbors`, which an archive requires, the file reveals neighboring keys.

        With `auditor`, a public key as text or a `Path`, the call waits up to `audit_timeout`
        seconds for that auditor's confirmation, and adds it to the file.
        """
        form, seconds = Form(totals, neighbors), to_seconds(audit_timeout, "audit_timeout")
        key = None if auditor is None else load_auditor(auditor)
        checks = self._verified.evidence if self._verified else None
        if key and neighbors:
            raise ValueError("an auditor cannot confirm a file with neighbors")
        if index is not None:
            if prefix or start or end or from_time or to_time or (as_of_time and as_of is not None):
                raise ValueError("with index, pass only eq, from_, to, history, values and as_of")
            search, as_of = to_search(index, eq, from_, to, history), as_of_time or as_of
            check_as_of(as_of)
            with excusing_replacement(self._transport.credentials):
                file = await repeat_if_retired(request_index_evidence)(
                    self._transport, checks, search, values, as_of, form
                )
        elif (eq, from_, to, as_of) != ((), None, None, None):
            raise ValueError("eq, from_, to and as_of require index")
        else:
            prefix, start, end = (decode_key(to_bytes(k, "a key")) for k in (prefix, start, end))
            times = from_time, to_time, as_of_time
            asked = EvidenceClaim(prefix, start, end, history, values, *times)
            with excusing_replacement(self._transport.credentials):
                file = await repeat_if_retired(request_evidence)(
                    self._transport, checks, asked, form, partial_prefix
                )
        if not allow_incomplete:
            require_complete(file)
        file = await add_key_chain(self._transport, file)
        return await add_confirmation(self._transport, file, key, seconds) if key else file

    async def audited(self, proven: Proven | None, auditor: FileName) -> Audited:
        """Report whether the auditor with a public key has confirmed a result. It does not wait."""
        if not self._trust or not isinstance(proven, Proven):
            raise ValueError("audited requires verify, and the attribute proven of a result")
        return await check_audited(self._fetcher, proven, load_auditor(auditor))

    async def add_index(
        self,
        name: str,
        *,
        prefix: Key = "",
        fields: Iterable[str | IndexField],
        clear: Iterable[str] = (),
        wait: bool = True,
    ) -> Index:
        """Add an index over fields of the JSON values under a prefix, unless it exists already.

        A field is a path such as "customer.id", which may end in ":text" (the default), ":number"
        or ":time". `wait` waits until the existing documents are indexed.

        `clear` names the leading fields that are also indexed for encrypted values. Their values
        are stored unencrypted, and outlive an erasure.
        """
        return await add_index(self._transport, name, prefix, fields, clear, wait)

    async def rebuild_index(
        self, name: str, *, clear: Iterable[str] = (), wait: bool = True
    ) -> Index:
        """Make an index account for every document. It keeps answering meanwhile.

        The arguments are those of `add_index`. Fields that are in clear remain so.
        """
        return await rebuild_index(self._transport, name, clear, wait)

    async def indexes(self) -> list[Index]:
        """Return the indexes. The list is not verified."""
        return await list_indexes(self._transport)

    async def drop_index(self, name: str) -> None:
        """Drop an index. Its rows remain in the ledger."""
        await drop_index(self._transport, name)

    async def erase(
        self,
        subject: str | None = None,
        *,
        subject_id: str | None = None,
        tenant: str | None = None,
        all_prefixes: bool = False,
        accept_plaintext: bool = False,
    ) -> ErasureReceipt:
        """Destroy the keys of a subject, so that nobody can read its values again.

        After a failure, call it again. Without `verify`, the receipt is checked against the key
        that the server names. An admin passes `tenant` for a subject of that tenant. If the
        receipt is not `complete`, the values are erased, and the cluster destroys the keys later.
        The keys of entries and the index fields in clear stay readable, as `remains` reports.

        The call fails with subject_ambiguous if the values are under the prefixes of several
        writers or tenants, unless `all_prefixes` states that they are all one person's.

        If the subject's keys have versions without a subject, or the search for those fails, the
        call erases the subject and raises PlaintextError, unless `accept_plaintext` is set.
        """
        known_size = self._verified.own.known_size if self._verified else 0
        receipt = await self._subjects.erase(subject, subject_id, tenant, known_size, all_prefixes)
        receipt = await add_key_chain(self._transport, receipt)
        if receipt.plaintext and not accept_plaintext:
            require_no_plaintext(receipt.plaintext, receipt=receipt)
        return receipt

    async def erasure_receipt(self, subject_id: str) -> ErasureReceipt:
        """Return the receipt of an earlier erasure, which does not have the subject's name.

        Raise NotErasedError if it shows only an expiry or a pending erasure.
        """
        receipt = await self._subjects.fetch_receipt(subject_id, LINEARIZABLE)
        return require_erasure(await add_key_chain(self._transport, receipt))

    async def hold(
        self,
        subject: str | None = None,
        *,
        subject_id: str | None = None,
        tenant: str | None = None,
    ) -> SubjectStatus:
        """Place a legal hold, which blocks erasure and expiry. The result is not verified."""
        return await self._subjects.manage("hold", subject, subject_id, tenant)

    async def release(
        self,
        subject: str | None = None,
        *,
        subject_id: str | None = None,
        tenant: str | None = None,
    ) -> SubjectStatus:
        """Release a legal hold. The result is not verified."""
        return await self._subjects.manage("release", subject, subject_id, tenant)

    async def describe_subject(
        self,
        subject: str | None = None,
        *,
        subject_id: str | None = None,
        tenant: str | None = None,
    ) -> SubjectStatus:
        """Return the status of a subject. The result is not verified."""
        return await self._subjects.manage("describe", subject, subject_id, tenant)

    def subjects(self, *, held: bool = False) -> AsyncGenerator[SubjectStatus]:
        """Iterate over the subjects that were erased, have expired values or were held.

        `held` selects only the legal holds. The list is not verified.
        """
        return self._subjects.iterate(held)

    async def create_tenant(
        self,
        name: str,
        *,
        prefixes: Iterable[str] = (),
        partial_prefix: bool = False,
        if_absent: bool = False,
        exist_ok: bool = False,
        months: int | None = None,
    ) -> Tenant:
        """Create a tenant, which owns its prefixes permanently.

        A name that is taken raises ServerError. Its code is tenant_exists if an earlier call of the
        same access key has created this tenant, or with `if_absent`, and otherwise tenant_conflict.
        With `exist_ok`, such a repetition succeeds with `existed` set; a sign-up must not use it.

        `months` sets the new tenant's retention, which only an admin can change later. A repetition
        with other months raises ServerError with the code tenant_conflict.

        The default prefix is the name and a slash. `partial_prefix` confirms a prefix without a
        final separator, as for `evidence`. This and the other calls about tenants need the role
        admin or provisioner, and their results are not verified.
        """
        return await self._tenants.create(
            name, prefixes, partial_prefix, if_absent, exist_ok, months
        )

    async def tenant(self, name: str) -> Tenant:
        """Return a tenant, or raise ServerError with the code tenant_not_found.

        An access key of that tenant sees the retention, but no access keys and no hold.
        """
        return await self._tenants.get(name)

    def tenants(self) -> AsyncGenerator[Tenant]:
        """Iterate over the tenants by name. A provisioner sees only those that it created."""
        return self._tenants.iterate()

    async def close_tenant(self, name: str, *, accept_plaintext: bool = False) -> TenantClosure:
        """Revoke a tenant's access keys, erase its subjects, and report what remains readable.

        This cannot be undone. Call it again after a failure, or once a legal hold is released.

        If a key that has had a subject also has versions without one, or the search for those
        fails, it closes the tenant and raises PlaintextError, unless `accept_plaintext` is set.
        """
        closure = await self._tenants.close(name)
        if not accept_plaintext:
            require_no_plaintext(closure.plaintext, closure=closure)
        return closure

    async def hold_tenant(self, name: str) -> Tenant:
        """Place a legal hold on all present and future subjects of a tenant. It needs an admin."""
        return await self._tenants.manage("hold", name)

    async def release_tenant(self, name: str) -> Tenant:
        """Release a tenant's legal hold, but not those of its subjects. It needs an admin."""
        return await self._tenants.manage("release", name)

    async def set_retention(self, name: str, months: int, *, shorten: bool = False) -> Tenant:
        """Set the months after which `expire` makes a tenant's values unreadable, or 0 for never.

        Current versions expire too. Fewer months than before take effect after seven days. Without
        `shorten`, they raise ServerError with the code confirmation_required. It needs an admin.
        """
        if type(months) is not int:
            raise TypeError(f"months must be an int, not {type(months).__name__}")
        return await self._tenants.manage("retention", name, {"months": months, "shorten": shorten})

    async def expire(self, *, tenant: str | None = None, dry_run: bool = False) -> Expiry:
        """Destroy the keys of the values that have outlived their tenant's retention.

        Without `tenant`, it covers all tenants that have a retention. Call it daily, and again
        after a failure, as an admin or an expirer. It raises ServerError with the code
        expiry_blocked if expiry cannot run, for example while it is paused.

        A dry run destroys nothing, and fills in `preview`. It reads all entries of each tenant.
        """
        return await expire(self._transport, tenant, dry_run)

    async def resume_expiry(self) -> None:
        """Resume expiry after a restore, a recovery or a failover. It needs an admin.

        First replay the legal holds and check each retention, because changes may be lost.
        """
        await resume_expiry(self._transport)

    async def issue_access_key(
        self,
        name: str,
        *,
        tenant: str | None = None,
        role: KeyRole = "writer",
        prefixes: Iterable[str] = (),
        partial_prefix: bool = False,
        expires: datetime | None = None,
        append_only: bool = False,
        allow_adds: bool = False,
        manage_subjects: bool = False,
        open_tenants: bool = False,
    ) -> str:
        """Create an access key for a tenant, by default for all its prefixes. Return the secret.

        Two kinds have no tenant. A writer with `open_tenants` is for a backend, and can write only
        under the prefixes of open tenants. The role "expirer" can only call `expire`.

        `partial_prefix` confirms a prefix without a final separator, as for `evidence`.

        The ledger receives only the secret's hash, so the secret cannot be retrieved again. After
        an OutcomeUnknownError, revoke the access key and issue it again.
        """
        rights = {
            "append_only": append_only,
            "allow_adds": allow_adds,
            "manage_subjects": manage_subjects,
            "open_tenants": open_tenants,
            "partial_prefix": partial_prefix,
        }
        return await self._tenants.issue_key(
            name, tenant, prefixes, expires, {"role": role, **rights}
        )

    async def revoke_access_key(self, name: str) -> None:
        """Revoke an access key, or raise ServerError with the code access_key_not_found."""
        await self._tenants.revoke_key(name)

    async def transact[T](
        self,
        function: Callable[[AsyncTransaction], Awaitable[T]],
        *,
        idempotency_key: str | None = None,
        attempts: int = 100,
        prove: bool = False,
    ) -> TransactionResult[T]:
        """Run a function as a serializable transaction.

        After a conflict the function runs again, so it must have no other effects. If it raises,
        nothing is appended. Of all calls with one `idempotency_key`, at most one appends entries.

        The receipt is proven like that of `batch`, which also describes `prove`. If an earlier call
        has committed, the function runs on the state before its entries, and the receipt is
        `committed` if they commit to the function's adds.
        """
        check_int(attempts, "attempts", least=1)
        if prove and not self._trust:
            raise ValueError("proving a transaction requires verify")
        prove = prove or self._writes.proves_all
        return await transact(self._reads, self._writes, function, idempotency_key, attempts, prove)

    def writer(
        self, on_result: OnResult | None = None, *, flush_interval: float | timedelta | None = 1
    ) -> AsyncWriter:
        """Return a bulk writer. `on_result` receives each key with its receipt or its rejection.

        Without `on_result`, a flush raises its first rejection. An operation is sent at most
        `flush_interval` seconds after it was added, unless that is None.
        """
        interval = None if flush_interval is None else to_seconds(flush_interval, "flush_interval")
        return AsyncWriter(self._writes, on_result, interval)

    async def get(
        self,
        key: Key,
        *,
        seq: int | None = None,
        as_of: AsOf = None,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
    ) -> Entry | None:
        """Return the live version of a key, or None. Raise ErasedError if its value is erased.

        `seq` selects exactly that version, and `as_of` the one that was newest at a seq or time.

        With `stale`, a node responds from its own state, which may lag. `max_staleness` implies
        that, and limits the lag in seconds.
        """
        _check_version(seq, as_of)
        encoded = encode_key(key)
        consistency = await self._stale.begin(stale, max_staleness)
        return await self._get(encoded, seq, as_of, consistency)

    async def get_stream(
        self,
        key: Key,
        *,
        seq: int | None = None,
        as_of: AsOf = None,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
    ) -> ValueStream | None:
        """Like `get`, but return the value as a temporary file, which has been checked in full."""
        _check_version(seq, as_of)
        spool = Spool()
        with ExitStack() as cleanup:
            cleanup.enter_context(spool.file)
            encoded = encode_key(key)
            consistency = await self._stale.begin(stale, max_staleness)
            if not (entry := await self._get(encoded, seq, as_of, consistency, spool)):
                return None
            cleanup.pop_all()
        return ValueStream(spool, entry)

    async def get_many(
        self,
        keys: Iterable[Key],
        *,
        as_of: AsOf = None,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
    ) -> list[Entry | None]:
        """Return the live version of each key, or None, from one state of the ledger.

        An erased version is returned with `erased` set, and without a value.
        """
        check_as_of(as_of)
        encoded = encode_keys(keys)
        consistency = await self._stale.begin(stale, max_staleness)
        if self._verified:
            await self._verified.reached.ensure(as_of, consistency)
        entries, _ = await self._reads.get_many(encoded, as_of, consistency)
        return entries

    def history(
        self,
        key: Key,
        *,
        as_of: AsOf = None,
        filter: str | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        keys_only: bool = False,
        limit: int | None = None,
        page_size: int = 1000,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
        reverse: bool = False,
        after: str | None = None,
        allow_incomplete: bool = False,
    ) -> AsyncGenerator[Entry]:
        """Iterate over the versions of a key, including tombstones, newest first.

        `reverse` lists oldest first. The other arguments are those of `range`.
        """
        check_as_of(as_of)
        omissions = Omissions()
        listing = Listing(
            filter, from_time, to_time, keys_only, limit, page_size, unreadable=omissions.unreadable
        )
        read = list_history(self._reads, encode_key(key), as_of, listing, reverse, after)
        entries = self._start_list(read, as_of, after, stale, max_staleness, limit)
        return omissions.check_after(entries, allow_incomplete=allow_incomplete)

    def statement(
        self,
        key: Key,
        *,
        before: int | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        limit: int | None = None,
    ) -> AsyncGenerator[StatementLine]:
        """Iterate over the changes of a balance, newest first.

        To continue, pass the last line's seq as `before`. A verifying client proves the lines and
        their amounts, and that the other entries exist. The extent of a batch is not proven.
        """
        check_int(before, "before")
        listing = Listing(from_time=from_time, to_time=to_time, limit=limit)
        return self._statements.read_lines(encode_key(key), before, listing)

    def posted_statement(
        self,
        account: Key,
        *,
        before: int | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        limit: int | None = None,
    ) -> AsyncGenerator[PostedLine]:
        """Iterate over what was posted to an account, newest first, with one line per transfer.

        Money on hold counts as the account's until it is captured, and `open_holds` lists it.
        `limit` counts lines. To continue, pass the last line's seq as `before`. A verifying client
        proves the amounts. A server can hide a line's transfer or its data, but cannot change them.
        """
        check_int(before, "before")
        listing = Listing(from_time=from_time, to_time=to_time, limit=limit)
        lines = read_posted_lines(self._statements, encode_key(account), before, listing)
        return take(lines, limit)

    async def open_holds(self, account: Key, *, before: int | None = None) -> list[OpenHold]:
        """Return the holds of an account that have money left, newest first.

        With `before`, they are those that were open before that seq. The call reads back to the
        oldest open hold. It raises InconclusiveError if it cannot read the record of a step.
        """
        check_int(before, "before")
        return await read_open_holds(self._statements, encode_key(account), before)

    def range(
        self,
        prefix: Key = "",
        *,
        start: Key = "",
        end: Key = "",
        reverse: bool = False,
        as_of: AsOf = None,
        filter: str | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        keys_only: bool = False,
        limit: int | None = None,
        page_size: int = 1000,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
        after: str | None = None,
        allow_incomplete: bool = False,
    ) -> AsyncGenerator[Entry]:
        """Iterate in key order over the live keys with a prefix, from `start` to before `end`.

        The whole iteration sees one state of the ledger. `filter` is an expression on JSON values,
        such as "amount > 10". The times select entries written from one to before the other.
        `after` is the `Entry.cursor` of a result of the same call, and may be untrusted input.
        A verifying client then raises InconclusiveError if the server proves an older state than
        the cursor's. If a restore has lost that state, ServerError has the code history_changed.

        A verifying client raises InconclusiveError if the ledger has not reached the seq `as_of`.

        If the filter could not evaluate some values, the list raises IncompleteError after the last
        entry, unless `allow_incomplete` is set.
        """
        check_as_of(as_of)
        keys = KeyRange.of(prefix, start, end)
        omissions = Omissions()
        listing = Listing(
            filter, from_time, to_time, keys_only, limit, page_size, unreadable=omissions.unreadable
        )
        read = list_range(self._reads, keys, as_of, listing, reverse, after)
        entries = self._start_list(read, as_of, after, stale, max_staleness, limit)
        return omissions.check_after(entries, allow_incomplete=allow_incomplete)

    def query(
        self,
        index: str,
        *,
        eq: Equal = (),
        from_: IndexValue | None = None,
        to: IndexValue | None = None,
        history: bool = False,
        reverse: bool = False,
        as_of: AsOf = None,
        filter: str | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        keys_only: bool = False,
        limit: int | None = None,
        page_size: int = 1000,
        on_coverage: OnCoverage = None,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
        after: str | None = None,
        allow_incomplete: bool = False,
    ) -> AsyncGenerator[Entry]:
        """Iterate over the documents that an index selects, ordered by their fields.

        `eq` is the value of the first field, or a list for the leading fields. The next field is
        from `from_` to before `to`. `history` also selects replaced and deleted versions. The other
        arguments are those of `range`.

        Before the first result, `on_coverage` learns whether the answer may omit documents, and
        thereby accepts such an answer. Without it, the answer logs a warning, and raises
        IncompleteError after the last result, unless `allow_incomplete` is set.
        """
        check_as_of(as_of)
        search = to_search(index, eq, from_, to, history)
        omissions = Omissions()
        listing = Listing(
            filter, from_time, to_time, keys_only, limit, page_size, unreadable=omissions.unreadable
        )

        def note_coverage(coverage: IndexCoverage) -> None:
            omissions.note_coverage(index, coverage)
            warn_if_incomplete(self._transport, index, coverage)  # The caller may stop early.

        report = on_coverage or note_coverage
        read = list_query(self._reads, search, as_of, listing, reverse, after, report)
        entries = self._start_list(read, as_of, after, stale, max_staleness, limit)
        return omissions.check_after(entries, allow_incomplete=allow_incomplete)

    def uncovered(
        self,
        index: str,
        *,
        eq: Equal = (),
        from_: IndexValue | None = None,
        to: IndexValue | None = None,
        history: bool = False,
        as_of: AsOf = None,
        keys_only: bool = False,
        limit: int | None = None,
    ) -> AsyncGenerator[Entry]:
        """Iterate over the documents that may match a query, but that the index cannot evaluate.

        Erased ones have `erased` set. The list is not verified.
        """
        check_as_of(as_of)
        search = to_search(index, eq, from_, to, history)
        listing = Listing(keys_only=keys_only, limit=limit)
        return take(self._reads.uncovered(search, as_of, listing), limit)

    def entries(
        self,
        prefix: Key = "",
        *,
        from_seq: int | None = None,
        after: str | None = None,
        filter: str | None = None,
        from_time: datetime | None = None,
        to_time: datetime | None = None,
        keys_only: bool = False,
        limit: int | None = None,
        page_size: int = 1000,
        stale: bool = False,
        max_staleness: float | timedelta | None = None,
        allow_incomplete: bool = False,
    ) -> AsyncGenerator[Entry]:
        """Iterate in seq order over puts and deletes, from a seq or after an `Entry.position`.

        If a restore has lost the position, ServerError has the code history_changed. A verifying
        client proves the position itself. The other arguments are those of `range`.
        """
        omissions = Omissions()
        listing = Listing(
            filter, from_time, to_time, keys_only, limit, page_size, unreadable=omissions.unreadable
        )
        first = _first_seq(from_seq, after) or 0
        read = partial(self._reads.entries, to_bytes(prefix, "prefix"), first, after, listing)
        preceding = first - 1 if first else None
        entries = self._start_list(read, preceding, after, stale, max_staleness, limit)
        return omissions.check_after(entries, allow_incomplete=allow_incomplete)

    def watch(
        self,
        prefix: Key = "",
        *,
        from_seq: int | None = None,
        after: str | None = None,
        filter: str | None = None,
        keys_only: bool = False,
        limit: int | None = None,
        on_erasure: OnErasure | None = None,
        on_expiry: OnErasure | None = None,
    ) -> AsyncGenerator[Entry]:
        """Like `entries`, but wait for new entries, and resume on any endpoint after a failure.

        By default, the watch starts with the first entry that is written after iteration begins.
        `on_erasure` receives each `Erasure`, in order with the entries. Its error ends the watch.
        `on_expiry` receives each expiry in the same way.
        """
        listing, first = Listing(filter, None, None, keys_only, limit), _first_seq(from_seq, after)
        callbacks = ErasureCallbacks(on_erasure, on_expiry)
        events = self._reads.watch(to_bytes(prefix, "prefix"), first, after, listing, callbacks)
        return take(flatten(events), limit)

    def watch_batches(
        self,
        prefix: Key = "",
        *,
        from_seq: int | None = None,
        after: str | None = None,
        filter: str | None = None,
        keys_only: bool = False,
        limit: int | None = None,
        on_erasure: OnErasure | None = None,
        on_expiry: OnErasure | None = None,
    ) -> AsyncGenerator[list[Entry]]:
        """Like `watch`, but yield the selected entries of a batch together, and others alone.

        A `from_seq` inside a batch selects all of it, and no other entry below `from_seq` is
        yielded. `limit` counts the lists. To resume, pass the last entry's `position` as `after`.
        """
        listing, first = Listing(filter, None, None, keys_only, limit), _first_seq(from_seq, after)
        prefix = to_bytes(prefix, "prefix")
        callbacks = ErasureCallbacks(on_erasure, on_expiry)
        events = self._reads.watch(prefix, first, after, listing, callbacks, whole_batches=True)
        return take(events, limit)

    def subject_records(
        self,
        subject: str | None = None,
        *,
        subject_id: str | None = None,
        tenant: str | None = None,
        keys_only: bool = False,
        on_skip: OnSkip | None = None,
    ) -> AsyncGenerator[Entry]:
        """Iterate in seq order over the versions that are encrypted for a person, erased or not.

        A name requires the admin role or a tenant's access key. A verifying client proves each
        entry, but that the list is complete is the server's claim.

        With `on_skip`, the search skips the segments from before feature level 7, which must be
        read in full. If there are any, it is called first, with the seq at which the search starts.
        """
        target, listing = to_target(subject, subject_id, tenant), Listing(keys_only=keys_only)
        prover = self._verified.pages if self._verified else None
        return read_records(self._transport, prover, self._subjects, target, listing, on_skip)

    async def plaintext_versions(
        self, subject_id: str, *, on_skip: OnSkip | None = None
    ) -> AsyncGenerator[Entry]:
        """Iterate over the puts that have no subject, of the keys that ever had this one.

        No erasure affects them. The values are omitted. Which keys the subject has is the server's
        claim. `on_skip` is as in `subject_records`.
        """
        target = to_target(None, subject_id, None)
        async for key in read_plaintext_keys(self._transport, target, on_skip):
            async for version in self.history(key, keys_only=True):
                if not version.deleted and not version.subject_id:
                    yield version

    async def _get(
        self,
        key: bytes,
        seq: int | None,
        as_of: AsOf,
        consistency: Consistency,
        sink: Spool | None = None,
    ) -> Entry | None:
        read = partial(self._reads.get, key, seq, as_of, consistency, sink)
        if not self._verified:
            return await read()
        if seq is not None:
            return await self._verified.reached.read_version(seq, consistency, read)
        await self._verified.reached.ensure(as_of, consistency)
        return await read()

    def _start_list(
        self,
        read: StartList,
        as_of: AsOf,
        after: str | None,
        stale: bool,
        max_staleness: Bound,
        limit: int | None,
    ) -> Entries:
        # A cursor or a position fixes the state, and has its own checks.
        if self._verified and isinstance(as_of, int) and after is None:
            read = self._verified.reached.guard_list(as_of, read)
        return take(self._stale.iterate(read, stale, max_staleness), limit)


def _check_version(seq: int | None, as_of: AsOf) -> None:
    check_int(seq, "seq")
    check_as_of(as_of)
    if seq is not None and as_of is not None:
        raise ValueError("pass either seq or as_of, not both")


def _first_seq(from_seq: int | None, after: str | None) -> int | None:
    check_int(from_seq, "from_seq")
    if from_seq is not None and after is not None:
        raise ValueError("pass either from_seq or after, not both")
    return from_seq if after is None else seq_after(after)
