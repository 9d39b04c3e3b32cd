"""Validation of arguments, and conversions of keys, times and text files."""

import codecs
import math
import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from pathlib import Path

# The aliases in public signatures are assignments, so that `help` shows the types themselves.
Key = str | bytes
Value = str | bytes | bytearray | memoryview
AsOf = int | datetime | None
FileName = str | os.PathLike[str]

MAX_KEY_BYTES = 4096
# fromisoformat also accepts other spellings of ISO 8601, such as week dates and the hour 24.
TIME = re.compile(r"\d{4}-\d\d-\d\dT(?:[01]\d|2[0-3]):\d\d:\d\d\.\d{6}Z", re.ASCII)

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_EARLIEST = datetime.min.replace(tzinfo=UTC)
_LATEST = datetime.max.replace(tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
_SUBJECT = re.compile(r"(?! )[^\x00-\x1f\x7f-\x9f\ud800-\udfff]+(?<! )")
_POSITION = re.compile(r"(0|[1-9][0-9]{0,19})-[0-9a-f]{16}")


def to_bytes(data: Value, name: str) -> bytes:
    if type(data) is bytes:
        return data
    if isinstance(data, str):
        return data.encode("utf-8", "surrogateescape")
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"{name} must be str or bytes, not {type(data).__name__}")


def encode_key(key: Key) -> bytes:
    data = to_bytes(key, "a key")
    if not 0 < len(data) <= MAX_KEY_BYTES:
        raise ValueError(f"a key must have 1 to {MAX_KEY_BYTES} bytes, got {len(data)}")
    return data


def encode_keys(keys: Iterable[Key]) -> list[bytes]:
    if isinstance(keys, str | bytes):
        raise TypeError("keys must be a list of keys, not one key")
    return [encode_key(key) for key in keys]


def decode_key(key: bytes) -> str:
    return key.decode(errors="surrogateescape")


def check_int(number: int | None, name: str, least: int = 0) -> None:
    """Reject anything but None and an unsigned 64-bit integer."""
    if number is None:
        return
    if not isinstance(number, int) or isinstance(number, bool):
        raise TypeError(f"{name} must be an int, not {type(number).__name__}")
    if not least <= number < 1 << 64:
        raise ValueError(f"{name} must be from {least} to 2**64 - 1, got {number}")


def check_time(time: datetime | None, name: str) -> None:
    if time is None:
        return
    if not isinstance(time, datetime):
        raise TypeError(f"{name} must be a datetime, not {type(time).__name__}")
    if time.utcoffset() is None:
        raise ValueError(f"{name} has no time zone; add one, such as tzinfo=UTC")


def size_at(as_of: AsOf) -> int | None:
    """Return the number of entries that as_of selects, if it is a seq."""
    return as_of + 1 if isinstance(as_of, int) else None


def check_as_of(as_of: AsOf) -> None:
    if isinstance(as_of, datetime):
        check_time(as_of, "as_of")
    elif isinstance(as_of, int | None):
        check_int(as_of, "as_of")
    else:
        raise TypeError(f"as_of must be a seq or a datetime, not {type(as_of).__name__}")


def clean_header(text: str, name: str, max_bytes: int) -> str:
    """Return text as a server reads it from a header."""
    if not isinstance(text, str):
        raise TypeError(f"{name} must be a str, not {type(text).__name__}")
    text = text.strip(" \t")
    if not 0 < len(text.encode()) <= max_bytes or _CONTROL.search(text):
        raise ValueError(f"{name} must have 1 to {max_bytes} bytes and no control character")
    return text


def is_subject_name(name: str) -> bool:
    return bool(_SUBJECT.fullmatch(name)) and len(name.encode()) <= 255


def check_subject(name: str) -> str:
    """Return a valid name. Errors do not quote the name, because they may be logged."""
    if not isinstance(name, str):
        raise TypeError(f"a subject must be a str, not {type(name).__name__}")
    if not is_subject_name(name):
        raise ValueError(
            "a subject must have 1 to 255 bytes, without control characters or spaces at its ends"
        )
    return name


def seq_after(position: str) -> int:
    """Return the seq of the entry that follows a position."""
    if not isinstance(position, str):
        raise TypeError("after must be an Entry.position; pass a seq as from_seq")
    if position == "start":
        return 0
    if not (match := _POSITION.fullmatch(position)):
        raise ValueError(f"invalid position {position!r:.60}: expected an Entry.position")
    return int(match[1]) + 1


def to_seconds(duration: float | timedelta, name: str) -> float:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not isinstance(seconds, int | float) or not 0 < seconds < math.inf:
        raise ValueError(f"{name} must be a positive number of seconds, got {duration!r}")
    return min(seconds, 1e9)


def to_micros(time: datetime) -> int:
    return (time - _EPOCH) // _MICROSECOND


def from_micros(micros: int) -> datetime:
    return _EPOCH + micros * _MICROSECOND


def format_time(time: datetime) -> str:
    time = min(max(time, _EARLIEST), _LATEST)  # In UTC, it could leave the range of datetime.
    return time.astimezone(UTC).isoformat(timespec="microseconds")[:-6] + "Z"


@lru_cache(maxsize=16)  # The entries of one request share their time.
def parse_time(text: str) -> datetime:
    """Parse a time as the ledger writes it: in UTC, with six fractional digits."""
    if not TIME.fullmatch(text):
        raise ValueError(f"invalid time {text!r:.40}")
    return datetime.fromisoformat(text)


def decode_text(data: str | bytes) -> str:
    """Decode text that may have been saved as UTF-16, with a byte-order mark or with CRLF."""
    if isinstance(data, bytes):
        is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        data = data.decode("utf-16" if is_wide else "utf-8")
    return data.removeprefix("\ufeff").replace("\n\ufeff", "\n").replace("\r\n", "\n")


def read_text(name: FileName, max_bytes: int) -> str:
    with Path(name).open("rb") as file:
        data = file.read(max_bytes + 1)
    if len(data) > max_bytes:
        raise ValueError(f"{name} has more than {max_bytes} bytes")
    try:
        return decode_text(data)
    except UnicodeError:  # Its repr would show the content, which may be a secret.
        raise ValueError(f"{name} is not UTF-8 or UTF-16 text") from None


@dataclass(frozen=True, slots=True)
class KeyRange:
    """The keys from start up to but excluding end. An empty end is unbounded."""

    start: bytes = b""
    end: bytes = b""

    @classmethod
    def of(cls, prefix: Key, start: Key, end: Key) -> KeyRange:
        """Return the keys in [start, end) that have the prefix."""
        prefix = to_bytes(prefix, "prefix")
        stem = prefix.rstrip(b"\xff")
        successor = stem and stem[:-1] + bytes([stem[-1] + 1])
        ends = filter(None, [successor, to_bytes(end, "end")])
        return cls(max(prefix, to_bytes(start, "start")), min(ends, default=b""))

    def __contains__(self, key: bytes) -> bool:
        return key >= self.start and (not self.end or key < self.end)

    @property
    def is_empty(self) -> bool:
        return self.start not in self
