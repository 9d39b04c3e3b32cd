"""Requests and responses of the HTTP API."""

import json
from base64 import b64decode
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any
from urllib.parse import quote

import httpx

from ._attempts import Attempts
from ._encoding import AsOf, decode_key, format_time, parse_time
from ._errors import AddRejectedError, ProtocolError, RuleViolatedError, ServerError, server_error
from ._io import Exchange
from ._proofs.record import SYSTEM_PRINCIPALS
from ._results import Batch, Entry
from ._streams import Spool
lazy from ._balances import parse_balance

type Params = dict[str, str | bytes | int | datetime | tuple[str, ...] | None]

# A page can hold a value of 64 MiB in which every byte is escaped.
MAX_RESPONSE_BYTES = 512 << 20
ANY_BYTES = "application/octet-stream"
TOO_LARGE = 413

_PROBLEM_TYPE_PREFIX = "urn:scribe:problem:"
_PARSE_ERRORS = ValueError, LookupError, TypeError, AttributeError, RecursionError


@dataclass(slots=True)
class Response:
    headers: httpx.Headers
    body: bytes = b""
    unread: Exchange | None = None  # the response to a watch, which the caller must close
    status: int = 200
    endpoint: int = 0  # the index of the endpoint that serves the watch


@dataclass(slots=True)
class Request:
    method: str
    target: str
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | Spool | None = None
    limit: int = MAX_RESPONSE_BYTES
    sink: Spool | None = None  # receives the body of the response
    is_write: bool = False
    is_proven: bool = False  # The write fails unless the client accepts the ledger's checkpoint.
    is_only_check: bool = False  # Nothing is sent once an endpoint has passed its check.
    attempts: Attempts = field(default_factory=Attempts)  # of a write, which the transport updates
    retries_stores: bool = True  # as in Consistency
    retries_signers: bool = True  # as in Consistency
    is_stream: bool = False
    is_watch: bool = False
    # A verifying client compares the response with a proof that another server may have sent.
    is_compared: bool = False
    least_size: int = 0  # A server that reports fewer entries is behind, whatever it responds.
    reads_status: int = 200  # The status of an error that is returned like a success.
    # Validates a successful response. Its error becomes the error of the attempt.
    check: Callable[[Response], None] | None = None
    # Receives the number of bytes that a stream had sent when it broke off, if the attempt then
    # ends with a rejection that says nothing about them.
    on_break: Callable[[int], None] | None = None


def build_target(path: str, key: bytes = b"", params: Params | None = None) -> str:
    """Return a path with a key and a query, which omits None, False and empty parameters.

    A tuple repeats its parameter, also for empty elements.
    """
    segment = quote(key, safe="")
    if segment in (".", ".."):  # A proxy could normalize these.
        segment = segment.replace(".", "%2E")
    query = "&".join(
        f"{name}={_encode_param(item)}"
        for name, value in (params or {}).items()
        if value or type(value) is int
        for item in (value if isinstance(value, tuple) else [value])
    )
    return f"{path}{segment}?{query}" if query else path + segment


def as_of_param(as_of: AsOf) -> Params:
    return {"as_of_time" if isinstance(as_of, datetime) else "as_of_seq": as_of}


def position_header(position: str | None) -> dict[str, str]:
    return {"X-Scribe-If-Position": position} if position else {}


class parsing:  # noqa: N801
    """Converts the errors that a malformed response causes to ProtocolError.

    It encloses every receipt, for which `contextmanager` would take several times as long.
    """

    __slots__ = ("_what",)

    def __init__(self, what: str) -> None:
        self._what = what

    def __enter__(self) -> None:
        pass

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if isinstance(error, _PARSE_ERRORS):
            cause = f"{type(error).__name__}: {error}"
            raise ProtocolError(f"malformed {self._what}: {cause}") from None


def parse_uint(number: Any) -> int:
    if type(number) is not int or not 0 <= number < 1 << 64:
        raise ValueError("expected an unsigned 64-bit integer")
    return number


def parse_entry(fields: dict[str, Any]) -> Entry | None:
    """Parse an entry of a list. Return None for segment records and system entries."""
    if fields["op"] == "segment" or fields.get("principal") in SYSTEM_PRINCIPALS:
        return None
    is_deleted = {"put": False, "delete": True}[fields["op"]]
    key = fields["key"] if "key" in fields else decode_key(b64decode(fields["key_b64"]))
    value = fields["value"].encode() if "value" in fields else None
    if "value_b64" in fields:
        value = b64decode(fields["value_b64"])
    seq, size = parse_uint(fields["seq"]), parse_uint(fields.get("size", 0))
    if not isinstance(key, str) or (value is not None and len(value) != size):
        raise ValueError(f"entry {seq} has an invalid key or size")
    key_missing = fields.get("key_missing") is True
    if key_missing:
        if value is not None or "erased" in fields or "subject_id" not in fields:
            raise ValueError(f"entry {seq} cannot lack its key")
        fields = {name: field for name, field in fields.items() if name != "subject"}
    if not all(isinstance(fields.get(name, ""), str) for name in ("subject", "subject_id")):
        raise ValueError(f"entry {seq} has an invalid subject")
    batch = None
    if claimed := fields.get("batch"):
        batch = Batch(parse_uint(claimed["first_seq"]), parse_uint(claimed["count"]))
        if not batch.first_seq <= seq < batch.end_seq:
            raise ValueError(f"entry {seq} is not part of its batch")
    is_erased = fields.get("erased") is True
    return Entry(
        key,
        seq,
        parse_time(fields["time"]),
        value,
        size,
        is_deleted,
        fields.get("content_type", ""),
        fields.get("principal", ""),
        f"{seq}-{fields['leaf_hash'][:16]}",
        subject=fields.get("subject"),
        subject_id=fields.get("subject_id"),
        erased=is_erased,
        expired=is_erased and fields.get("expired") is True,
        _salt=b64decode(fields["salt"], validate=True) if "salt" in fields else None,
        key_missing=key_missing,
        lost=key_missing and fields.get("lost") is True,
        batch=batch,
    )


def parse_problem(status: int, headers: Mapping[str, str], text: str) -> ServerError:
    """Return the error for a failed response, which may be a proxy's."""
    try:
        is_problem = headers.get("Content-Type", "").startswith("application/problem+json")
        problem = dict(json.loads(text)) if is_problem else {"detail": text}
    except ValueError, TypeError, RecursionError:
        problem = {"detail": text}

    is_untyped = not problem.get("type")
    if 300 <= status < 400:
        problem = {"detail": "redirects are not followed; use the address of a node"}
    elif is_untyped:
        # An application's mock of the ledger often omits the type. It keeps its code, but only the
        # ledger can settle earlier attempts.
        problem |= {"rejections": None, "forgotten": None}
    elif not str(problem.get("type")).startswith(_PROBLEM_TYPE_PREFIX):
        # A gateway's code, even one that the ledger has too, says nothing about the write.
        parts = problem.get("code"), problem.get("detail") or problem.get("title")
        problem = {"detail": ": ".join(str(part) for part in parts if part)}

    error = parse_failure(problem | {"status": status})
    error._is_line = False
    error._is_untyped = is_untyped
    error.request_id = headers.get("X-Request-ID", "")
    tag = headers.get("ETag", "").removeprefix("W/").strip('"')  # A proxy may weaken it.
    error.seq = parse_digits(headers.get("X-Scribe-Seq") or tag)
    error.retry_after = parse_digits(headers.get("Retry-After", "")) or 0
    error._states_size = bool(headers.get("X-Scribe-Applied"))
    return error


def parse_failure(fields: dict[str, Any]) -> ServerError:
    """Return the error for a problem document, or for a line of a stream or a watch."""
    status, code = parse_uint(fields["status"]), str(fields.get("code", ""))
    message = f"{status} {code}".strip() + f": {fields.get('detail') or fields.get('title', '')}"
    if code == "no_route":
        message += "; check the endpoint's URL"
    printable = "".join(c if c.isprintable() else " " for c in message[:1000])
    error = server_error(printable.strip(": "), status, code)
    error._is_forgotten = code == "outcome_unknown" and fields.get("forgotten") is True
    if type(fields.get("op_index")) is int:
        error.op_index = fields["op_index"]
    if type(fields.get("rejections")) is int:
        error._rejections = fields["rejections"]
    if type(age := fields.get("rejection_age_us")) is int and 0 <= age < 1 << 64:
        error._rejection_age = age / 1e6
    if isinstance(error, AddRejectedError):
        error.balance = parse_balance(str(fields.get("balance")).encode(errors="replace"))
        error.key = _parse_problem_key(fields)
    if isinstance(error, RuleViolatedError):
        error.rule = str(fields.get("rule", ""))
        error.key = _parse_problem_key(fields)
    return error


def _parse_problem_key(fields: dict[str, Any]) -> str:
    """Return the key that a problem names. A malformed one must not hide the rejection."""
    try:
        return decode_key(b64decode(fields["key_b64"]))
    except _PARSE_ERRORS:
        return str(fields.get("key", ""))


def _encode_param(value: str | bytes | int | datetime) -> str:
    if isinstance(value, int):
        return str(int(value))
    return quote(format_time(value) if isinstance(value, datetime) else value, safe="")


def parse_digits(text: str) -> int | None:
    return int(text) if text.isascii() and text.isdigit() and len(text) <= 20 else None
