"""Binary lists of batches and their results: see "Writes" in docs/reference/format/lists.md."""

from typing import NamedTuple

from ._errors import ProtocolError, ServerError, VerificationError
from ._proofs.binary import Reader, encode
from ._wire import Response, parse_problem

MEDIA_TYPE = "application/vnd.scribe.writes"
MAX_WRITES = 256
MAX_BYTES = 1 << 20
MAX_OPERATIONS = 1000  # A node attaches no state proof for more keys.

_BATCH_WITHOUT_KEY = b"\x02\x00"
# Of the headers after the retention, a batch has only Content-Type and X-Scribe-Inherit-Subject.
_OTHER_HEADERS = encode("application/json", "", "", "", "", "", "1")
_CREATED = 201


class ListSize:
    """How much of its limits a list has used."""

    writes = 0
    _bytes = 0
    _operations = 0

    def can_add(self, size: int, operations: int) -> bool:
        return (
            self.writes < MAX_WRITES
            and self._bytes + size <= MAX_BYTES
            and self._operations + operations <= MAX_OPERATIONS
        )

    def add(self, size: int, operations: int) -> None:
        self.writes += 1
        self._bytes += size
        self._operations += operations


class Results(NamedTuple):
    """The response to a list. An item is the JSON receipt of a batch, or its problem."""

    answer: bytes
    state: bytes
    items: list[bytes | ServerError]


def encode_batch(body: bytes, idempotency_key: str, retention: str) -> bytes:
    """Return the item that stands for a request to /v1/batch."""
    return _BATCH_WITHOUT_KEY + encode(body, idempotency_key, retention) + _OTHER_HEADERS


def parse_results(response: Response, count: int, *, has_proofs: bool) -> Results:
    """Parse the response to a list of count batches, or raise ProtocolError."""
    if response.headers.get("Content-Type") != MEDIA_TYPE:
        raise ProtocolError("the response is not a list of results")
    reader = Reader(response.body)
    answer = state = b""
    try:
        if has_proofs:
            answer, state = reader.take_bytes(), reader.take_bytes()
            reader.take_list(0)  # Only puts and deletes have portable proofs.
        items = [_take_result(reader, response) for _ in range(count)]
        reader.finish()
    except VerificationError:
        raise ProtocolError(f"the response is not a list of {count} results") from None
    return Results(answer, state, items)


def _take_result(reader: Reader, response: Response) -> bytes | ServerError:
    status, seq, has_seq = reader.take_uint(), reader.take_uint(), reader.take_uint()
    reader.take_bytes()  # the subject id
    document = reader.take_bytes()
    if status == _CREATED:
        return document
    if not 400 <= status < 600:
        raise ProtocolError(f"a listed batch has a result with the status {status}")
    headers = {
        "Content-Type": "application/problem+json",
        "X-Request-ID": response.headers.get("X-Request-ID", ""),
        "X-Scribe-Seq": str(seq) if has_seq else "",
    }
    return parse_problem(status, headers, document.decode(errors="replace"), is_listed=True)
