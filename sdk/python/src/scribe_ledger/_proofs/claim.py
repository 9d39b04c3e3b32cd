"""The claim of an evidence file: the keys and the period for which its records are complete."""

from base64 import b64encode
from datetime import datetime

from .._encoding import TIME, KeyRange, decode_key, format_time, parse_time, to_bytes, to_micros
from .._errors import VerificationError, require
from .._results import EvidenceClaim
from .document import Document


def take_claim(fields: Document) -> EvidenceClaim:
    prefix, start, end = (decode_key(take_optional(fields, n)) for n in ("prefix", "start", "end"))
    history, values = fields.take("history", bool), fields.take("values", bool)
    from_time, to_time, as_of_time = (
        take_time(fields, name) if name in fields else None
        for name in ("from_time", "to_time", "as_of_time")
    )
    fields.finish()
    require((to_time is None) != (as_of_time is None), "the period needs exactly one end")
    require(not from_time or (to_time and from_time < to_time), "the period is invalid")
    require(not KeyRange.of(prefix, start, end).is_empty, "the claim's key range is empty")
    return EvidenceClaim(prefix, start, end, history, values, from_time, to_time, as_of_time)


def end_of(claim: EvidenceClaim) -> int | None:
    """Return the first microsecond after the period, or None if the period has no end."""
    if claim.as_of_time:
        return to_micros(claim.as_of_time) + 1
    return to_micros(claim.to_time) if claim.to_time else None


def describe_claim(claim: EvidenceClaim) -> list[object]:
    """Return the lines that a claim contributes to the id."""
    keys = claim.prefix, claim.start, claim.end
    times = claim.from_time, claim.to_time, claim.as_of_time
    return [
        *(b64encode(to_bytes(key, "a key")).decode() for key in keys),
        *(str(int(flag)) for flag in (claim.history, claim.values)),
        *(format_time(time) if time else "" for time in times),
    ]


# Each value of an evidence file has one spelling, so that all readers of the file see the same.


def take_exact(fields: Document, name: str) -> bytes:
    """Take a field that has its _b64 form only if it is not UTF-8."""
    is_text, data = name in fields, fields.take_key(name)
    require(is_text or not _is_utf8(data), f"{name}_b64 holds text")
    return data


def take_optional(fields: Document, name: str) -> bytes:
    """Like `take_exact`, for a field that is omitted if it is empty."""
    if not fields.has_key(name):
        return b""
    data = take_exact(fields, name)
    require(data, f"{name} is empty")
    return data


def take_time(fields: Document, name: str) -> datetime:
    text = fields.take(name, str)
    require(TIME.fullmatch(text), f"{name} is not a time in UTC with six fractional digits")
    try:
        return parse_time(text)
    except ValueError:
        raise VerificationError(f"invalid proof: {name} is not a valid time") from None


def _is_utf8(data: bytes) -> bool:
    try:
        data.decode()
    except UnicodeDecodeError:
        return False
    return True
