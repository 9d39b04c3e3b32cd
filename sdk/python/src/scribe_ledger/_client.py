"""The blocking API. Its methods take their signatures and docstrings from the asyncio classes."""

import functools
import inspect
import sys
from annotationlib import Format
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterable, Mapping
from datetime import timedelta
from types import FunctionType, GenericAlias, TracebackType
from typing import Any, Concatenate, get_args

from ._async_client import AsyncClient
from ._credentials import DEFAULT_ENDPOINT
from ._encoding import FileName
from ._given_keys import Verify
from ._io import BlockingIO, run
from ._results import Checkpoint, TransactionResult
from ._transaction import AsyncTransaction
from ._writer import AsyncWriter, OnResult


def _delegate[**P, T](method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    return _wrap(method, lambda result: result)


def _blocking[**P, T](
    method: Callable[Concatenate[Any, P], Awaitable[T]],
) -> Callable[Concatenate[Any, P], T]:
    return _wrap(method, run)


def _iterating[**P, T](
    method: Callable[Concatenate[Any, P], AsyncGenerator[T]],
) -> Callable[Concatenate[Any, P], Generator[T]]:
    def annotate(format: int) -> dict[str, Any]:
        if format != Format.VALUE:
            raise NotImplementedError
        annotations = method.__annotations__
        return annotations | {"return": GenericAlias(Generator, get_args(annotations["return"]))}

    # The signature is that of a copy, whose annotations are evaluated on demand. Evaluating them
    # now would resolve their lazy imports.
    copy = FunctionType(method.__code__, method.__globals__, closure=method.__closure__)
    copy.__defaults__, copy.__kwdefaults__ = method.__defaults__, method.__kwdefaults__
    copy.__annotate__ = annotate
    return _wrap(copy, _iterate)


def _wrap[**P, T](
    method: Callable[Concatenate[Any, P], Any], convert: Callable[[Any], T]
) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def wrapper(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return convert(method(self._core, *args, **kwargs))

    return wrapper


def _iterate[T](entries: AsyncGenerator[T]) -> Generator[T]:
    try:
        while entry := _advance(entries):
            yield entry
    finally:
        run(entries.aclose())


def _advance[T](entries: AsyncGenerator[T]) -> T | None:
    # An event loop in this thread would adopt the generators, and end them when it shuts down.
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(None, None)
    try:
        return run(anext(entries))
    except StopAsyncIteration:
        return None
    finally:
        sys.set_asyncgen_hooks(*hooks)


class _BlockingCore(AsyncClient):
    _io_layer = BlockingIO


class Transaction:
    """One attempt of a transaction: `AsyncTransaction` with blocking reads."""

    def __init__(self, core: AsyncTransaction) -> None:
        self._core = core

    get = _blocking(AsyncTransaction.get)
    get_many = _blocking(AsyncTransaction.get_many)
    range = _iterating(AsyncTransaction.range)
    put = _delegate(AsyncTransaction.put)
    add = _delegate(AsyncTransaction.add)
    delete = _delegate(AsyncTransaction.delete)


class Writer:
    """A bulk writer: `AsyncWriter` with blocking calls."""

    def __init__(self, core: AsyncWriter) -> None:
        self._core = core

    def __enter__(self) -> Writer:
        run(self._core.__aenter__())
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        run(self._core.__aexit__(kind, error, traceback))

    put = _blocking(AsyncWriter.put)
    delete = _blocking(AsyncWriter.delete)
    flush = _blocking(AsyncWriter.flush)
    close = _blocking(AsyncWriter.aclose)


class Client:
    """A blocking client, which threads can share. `AsyncClient` describes the arguments."""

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
        self._core = _BlockingCore(
            endpoints,
            verify=verify,
            state_file=state_file,
            max_age=max_age,
            access_key=access_key,
            ca_file=ca_file,
            cert_file=cert_file,
            key_file=key_file,
            timeout=timeout,
            attempts=attempts,
            policy=policy,
            proxy=proxy,
            headers=headers,
            signed_answers=signed_answers,
            answer_log=answer_log,
            answer_sample=answer_sample,
            prove_writes=prove_writes,
            commit_adds=commit_adds,
            no_sharing=no_sharing,
        )

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Flush the client's writers, and close all connections."""
        run(self._core.aclose())

    @property
    def pin(self) -> Checkpoint | None:
        """The newest checkpoint that the client has accepted."""
        return self._core.pin

    def transact[T](
        self,
        function: Callable[[Transaction], T],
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

        async def attempt(core: AsyncTransaction) -> T:
            value = function(Transaction(core))
            if inspect.iscoroutine(value):
                value.close()
                raise TypeError("Client.transact cannot run an async function; use AsyncClient")
            return value

        return run(
            self._core.transact(
                attempt, idempotency_key=idempotency_key, attempts=attempts, prove=prove
            )
        )

    def writer(
        self, on_result: OnResult | None = None, *, flush_interval: float | timedelta | None = 1
    ) -> Writer:
        """Return a bulk writer. `on_result` receives each key with its receipt or its rejection.

        Without `on_result`, a flush raises its first rejection. An operation is sent at most
        `flush_interval` seconds after it was added, unless that is None.
        """
        return Writer(self._core.writer(on_result, flush_interval=flush_interval))

    put = _blocking(AsyncClient.put)
    put_stream = _blocking(AsyncClient.put_stream)
    delete = _blocking(AsyncClient.delete)
    add = _blocking(AsyncClient.add)
    batch = _blocking(AsyncClient.batch)
    transfer = _blocking(AsyncClient.transfer)
    transfer_many = _blocking(AsyncClient.transfer_many)
    reserve = _blocking(AsyncClient.reserve)
    increase = _blocking(AsyncClient.increase)
    capture = _blocking(AsyncClient.capture)
    void = _blocking(AsyncClient.void)
    sweep = _blocking(AsyncClient.sweep)
    unit = _blocking(AsyncClient.unit)
    open_holds = _blocking(AsyncClient.open_holds)
    limit_account = _blocking(AsyncClient.limit_account)
    freeze_account = _blocking(AsyncClient.freeze_account)
    unfreeze_account = _blocking(AsyncClient.unfreeze_account)
    close_account = _blocking(AsyncClient.close_account)
    reopen_account = _blocking(AsyncClient.reopen_account)
    get = _blocking(AsyncClient.get)
    get_stream = _blocking(AsyncClient.get_stream)
    get_many = _blocking(AsyncClient.get_many)
    evidence = _blocking(AsyncClient.evidence)
    audited = _blocking(AsyncClient.audited)
    add_index = _blocking(AsyncClient.add_index)
    rebuild_index = _blocking(AsyncClient.rebuild_index)
    indexes = _blocking(AsyncClient.indexes)
    drop_index = _blocking(AsyncClient.drop_index)
    accept_loss = _blocking(AsyncClient.accept_loss)
    erase = _blocking(AsyncClient.erase)
    erasure_receipt = _blocking(AsyncClient.erasure_receipt)
    hold = _blocking(AsyncClient.hold)
    release = _blocking(AsyncClient.release)
    describe_subject = _blocking(AsyncClient.describe_subject)
    create_tenant = _blocking(AsyncClient.create_tenant)
    tenant = _blocking(AsyncClient.tenant)
    close_tenant = _blocking(AsyncClient.close_tenant)
    hold_tenant = _blocking(AsyncClient.hold_tenant)
    release_tenant = _blocking(AsyncClient.release_tenant)
    set_retention = _blocking(AsyncClient.set_retention)
    expire = _blocking(AsyncClient.expire)
    resume_expiry = _blocking(AsyncClient.resume_expiry)
    issue_access_key = _blocking(AsyncClient.issue_access_key)
    revoke_access_key = _blocking(AsyncClient.revoke_access_key)
    subjects = _iterating(AsyncClient.subjects)
    tenants = _iterating(AsyncClient.tenants)
    query = _iterating(AsyncClient.query)
    uncovered = _iterating(AsyncClient.uncovered)
    history = _iterating(AsyncClient.history)
    statement = _iterating(AsyncClient.statement)
    posted_statement = _iterating(AsyncClient.posted_statement)
    range = _iterating(AsyncClient.range)
    entries = _iterating(AsyncClient.entries)
    watch = _iterating(AsyncClient.watch)
    watch_batches = _iterating(AsyncClient.watch_batches)
    subject_records = _iterating(AsyncClient.subject_records)
    plaintext_versions = _iterating(AsyncClient.plaintext_versions)
