"""The content of a trust state file: see docs/reference/format/trust.md."""

import json
import re
from dataclasses import dataclass, field
from typing import Any

from .._encoding import format_time
from .._errors import too_old_for
from .._results import Checkpoint
from .keys import MAX_CHANGES, Keys, TrustedKey, parse_change, parse_expiry
from .note import check_signature, parse_checkpoint, parse_verifier

_FIELDS = {"format", "checkpoint", "keys", "given_keys", "key_changes", "audit"}
# A signature line on a key change. Earlier versions reject a new field, but preserve such a line.
_ACCEPTED_LINE = "— accepted-loss YWNjZXB0ZWQ=\n"


@dataclass(frozen=True, slots=True)
class State:
    keys: Keys
    pin: Checkpoint
    audit: Any = field(default=None, compare=False)  # the progress of scribe audit
    # The user has accepted the loss of any entries that precede these origins.
    accepted: frozenset[str] = frozenset()


def parse_state(text: str) -> State:
    """Parse a state of any format. Raise ValueError or VerificationError if it is invalid."""
    if not text.lstrip().startswith("{"):
        return State(Keys(), parse_checkpoint(text.rstrip("\r\n") + "\n"))
    try:
        return _parse_fields(json.loads(text))
    except LookupError, TypeError, AttributeError, RecursionError:
        raise ValueError("a field is missing or has the wrong type") from None


def encode_state(state: State) -> bytes:
    fields = {
        "format": 2,
        "checkpoint": state.pin.note,
        "keys": [
            {"key": verifier.text} | ({"until": format_time(until)} if until else {})
            for verifier, until in state.keys.current
        ],
        "given_keys": state.keys.given,
        "key_changes": [
            _unmark(change.note) + (_ACCEPTED_LINE if change.origin in state.accepted else "")
            for change in state.keys.changes
        ],
        "audit": state.audit,
    }
    present = {name: value for name, value in fields.items() if value not in (None, (), [])}
    return json.dumps(present, ensure_ascii=False, indent=2).encode() + b"\n"


def _parse_fields(fields: dict[str, Any]) -> State:
    version = fields["format"]
    if type(version) is int and version > 2:
        raise too_old_for(f"a trust state of format {version}")
    if type(version) is not int or version not in (1, 2):
        raise ValueError(f"format {version!r:.20} is unknown to this version, which supports 2")
    pin = parse_checkpoint(fields["checkpoint"])
    given = tuple(parse_verifier(text).text for text in _get_list(fields, "given_keys"))
    if version == 1:
        verifiers = [parse_verifier(text) for text in _get_list(fields, "keys")]
        check_signature(pin, verifiers)
        audit = {k: v for k, v in fields.items() if k not in ("format", "keys", "given_keys")}
        return State(Keys(given, tuple(map(TrustedKey, verifiers))), pin, audit)
    keys, notes = _get_list(fields, "keys"), _get_list(fields, "key_changes")
    if fields.keys() - _FIELDS or any(key.keys() - {"key", "until"} for key in keys):
        raise ValueError("a field is unknown to this version")
    if given and not keys:
        raise ValueError("it has given_keys but no keys")
    if len(notes) > MAX_CHANGES:
        raise ValueError(f"it has more than {MAX_CHANGES} key changes")
    current = tuple(
        TrustedKey(
            parse_verifier(key["key"]), parse_expiry(key["until"]) if "until" in key else None
        )
        for key in keys
    )
    changes = tuple(parse_change(_unmark(note)) for note in notes)
    marked = (change for change, note in zip(changes, notes, strict=True) if change.note != note)
    accepted = frozenset(change.origin for change in marked)
    return State(Keys(given, current, changes), pin, fields.get("audit"), accepted)


def _unmark(note: str) -> str:
    """Remove the record of an accepted loss, which a server could also add to a key change."""
    return "".join(line for line in re.split(r"(?<=\n)", note) if line != _ACCEPTED_LINE)


def _get_list(fields: dict[str, Any], name: str) -> list[Any]:
    items = fields.get(name)
    if not isinstance(items, list | None):
        raise ValueError(f"{name} is not a list")
    return items or []
