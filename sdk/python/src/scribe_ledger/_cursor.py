"""Cursors of histories, ranges and queries: see docs/reference/format/cursor.md."""

import struct
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from hashlib import sha256
from typing import NamedTuple
from urllib.parse import parse_qsl

from ._errors import UnprovableError

type Terms = tuple[bytes, ...]  # They identify a list.

INVALID = "after is not a cursor of this list; repeat the call that returned it"
# The first byte of a query's place: the cursor of an unverified page, or the bound of a proof.
PAGE, ROW = b"\x01", b"\x02"

_HEAD = struct.Struct(">BQQQ8s")
_CHECK_BYTES = 8


class Cursor(NamedTuple):
    """The place after the result `seq` of a list of the ledger's first `size` entries."""

    terms: Terms
    size: int
    seq: int
    anchor: str  # a position that identifies the history of those entries
    place: bytes  # a range's last key, or where a query can restart to reach the result

    def encode(self) -> str:
        last, tag = self.anchor.split("-")
        body = _HEAD.pack(1, self.size, self.seq, int(last), bytes.fromhex(tag)) + self.place
        terms = b"".join(len(term).to_bytes(8, "big") + term for term in self.terms)
        check = sha256(terms + body).digest()[:_CHECK_BYTES]
        return urlsafe_b64encode(body + check).decode().rstrip("=")


def decode_cursor(terms: Terms, text: str) -> Cursor:
    if not isinstance(text, str):
        raise TypeError("after must be an Entry.cursor")
    with suppress(ValueError, struct.error):
        data = urlsafe_b64decode(text + "==")
        _, size, seq, last, tag = _HEAD.unpack_from(data)
        cursor = Cursor(terms, size, seq, f"{last}-{tag.hex()}", data[_HEAD.size : -_CHECK_BYTES])
        if seq < size and size | last < 1 << 63 and cursor.encode() == text:
            return cursor
    raise ValueError(INVALID)


@dataclass(slots=True)
class Continuation:
    """What an earlier call has fixed for a list. A verifying client holds the list to it."""

    anchor: str  # a position that the ledger's history must contain
    size: int = 0  # of the list's state; a feed has none
    origin: str = ""  # under which the anchor is proven; empty until then


class ProvenIndex(NamedTuple):
    """The index that a page of a query is proven for."""

    id: int
    supplement: int  # 0 for none, or 1 plus its clear fields


class Trail:
    """Follows the requests and pages of one list."""

    def __init__(self, continued: Continuation | None, restart: bytes = b"") -> None:
        self.continued = continued
        self.required = continued.anchor if continued else None  # The server checks this position.
        self.restart = restart  # the cursor or bound at which a query starts
        self.facts: dict[str, str] = {}  # the fields of the last X-Scribe-List
        self.place = b""
        self.index: ProvenIndex | None = None  # of the query's proven pages so far
        self._may_repeat = False

    def observe(self, header: str | None) -> None:
        if header:
            self.facts = dict(parse_qsl(header))

    def count(self, name: str) -> int:
        text = self.facts.get(name, "")
        return int(text) if text.isdecimal() and len(text) < 19 else 0

    def check_index(self, covered: ProvenIndex) -> None:
        """Note the index and the supplement that a page of a query covers.

        The first page's coverage holds only for pages with the same ones.
        """
        if self.index and self.index.id != covered.id:
            raise UnprovableError("the index was replaced during the query; repeat it")
        if self.index and self.index.supplement not in (0, covered.supplement):
            raise UnprovableError("the index was rebuilt during the query; repeat it")
        self.index = covered

    def begin_page(self, kind: bytes, start: bytes, may_repeat: bool = False) -> None:
        """Note a page of a query, and the cursor or bound that has selected it.

        A later verified page can repeat a version with several rows, so a query must restart no
        later than the first page that has one.
        """
        if not self._may_repeat:
            self.place = start and kind + start
        self._may_repeat |= may_repeat


_CURRENT: ContextVar[Trail | None] = ContextVar("trail", default=None)


def current_trail() -> Trail:
    return _CURRENT.get() or Trail(None)


@contextmanager
def following(trail: Trail | None) -> Generator[None]:
    """Make the requests of a block those of a list. The block must not yield."""
    with _CURRENT.set(trail):
        yield
