"""The JSON form of results."""

from base64 import b64encode
from contextlib import suppress
from dataclasses import Field, fields
from datetime import datetime
from typing import Any, ClassVar

from ._encoding import format_time
from ._errors import ScribeError


class Serializable:
    """The base class of the dataclasses that calls return."""

    __slots__ = ()
    __dataclass_fields__: ClassVar[dict[str, Field[Any]]]

    def to_dict(self) -> dict[str, Any]:
        """Return the attributes in a form that `json.dumps` accepts.

        Times are in RFC 3339. A `value` is text if it is UTF-8. Other bytes are in base64, and
        their name ends in `_b64`. An error is its message.
        """
        result = {}
        for name in (field.name for field in fields(self) if not field.name.startswith("_")):
            value = getattr(self, name)
            if name == "value" and isinstance(value, bytes):
                with suppress(UnicodeError):
                    value = value.decode()
            result[f"{name}_b64" if isinstance(value, bytes) else name] = _convert(value)
        return result


def _convert(value: Any) -> Any:
    if isinstance(value, Serializable):
        return value.to_dict()
    if isinstance(value, list | tuple):
        return [_convert(item) for item in value]
    if isinstance(value, dict):
        return {name: _convert(item) for name, item in value.items()}
    if isinstance(value, ScribeError):
        return str(value)
    if isinstance(value, bytes):
        return b64encode(value).decode()
    return format_time(value) if isinstance(value, datetime) else value
