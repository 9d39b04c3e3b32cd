"""The key prefixes to which an access key, a signed answer or an extract is limited."""

from itertools import pairwise

from .._encoding import KeyRange
from .._errors import UnprovableError, require
from .binary import Reader

type Prefixes = tuple[bytes, ...]  # empty for all keys

_MAX_PREFIXES = 32


def take_prefixes(reader: Reader) -> Prefixes:
    prefixes = reader.take_list(_MAX_PREFIXES)
    is_minimal = all(a < b and not b.startswith(a) for a, b in pairwise(prefixes))
    require(is_minimal and all(prefixes), "the prefixes are malformed")
    return prefixes


def has_key(prefixes: Prefixes, key: bytes) -> bool:
    return not prefixes or key.startswith(prefixes)


def check_scope(prefixes: Prefixes, keys: KeyRange, own: Prefixes) -> None:
    """Check that the prefixes have every key of a range that is also within own."""
    parts = (KeyRange.of(prefix, keys.start, keys.end) for prefix in own or [b""])
    is_covered = all(p.is_empty or covers(prefixes, p) for p in parts)
    if not is_covered and not own:
        raise UnprovableError(
            "the proof covers only some prefixes, which are not proven to be those of the access "
            "key; set access_key, or ask for one prefix"
        )
    require(is_covered, "the answer covers only a part of the requested keys")


def covers(prefixes: Prefixes, keys: KeyRange) -> bool:
    start = keys.start
    for prefix in prefixes:  # Adjacent prefixes can cover a range together.
        if start.startswith(prefix):
            start = KeyRange.of(prefix, b"", b"").end
            if not start or start not in keys:
                return True
    return not prefixes
