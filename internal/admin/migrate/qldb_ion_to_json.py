"""Convert a QLDB journal export from Ion, text or binary, to JSON Lines.

    pip install amazon.ion
    python3 qldb_ion_to_json.py DIRECTORY NEW_DIRECTORY
    scribe import --from qldb-export NEW_DIRECTORY --prefix qldb/

Values follow Ion's rules for down-converting to JSON, as in QLDB's own JSON export.
"""

# mypy: disable-error-code="import-untyped"

import base64
import io
import json
import math
import sys
import tempfile
from collections.abc import Generator, Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

from amazon.ion.core import IonEvent, IonEventType, IonType
from amazon.ion.reader import NEXT_EVENT, blocking_reader
from amazon.ion.reader_binary import binary_reader
from amazon.ion.reader_managed import managed_reader
from amazon.ion.reader_text import text_reader
from amazon.ion.simpleion import dump_python

BINARY_MARKER = b"\xe0\x01\x00\xea"


def quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def encode_scalar(kind: IonType, value: Any) -> str:
    if value is None or (kind is IonType.FLOAT and not math.isfinite(value)):
        return "null"
    if kind is IonType.DECIMAL:
        return str(value).lower()
    if kind is IonType.TIMESTAMP:
        out = io.BytesIO()
        dump_python(value, out, binary=False, omit_version_marker=True)
        text = out.getvalue().decode()
        return quote(text.removesuffix("T") if value.precision.includes_day else text)
    if kind is IonType.BLOB:
        return quote(base64.b64encode(value).decode())
    if kind is IonType.CLOB:
        return json.dumps(bytes(value).decode("latin-1"))
    if kind is IonType.SYMBOL:
        return quote(value.text)
    return json.dumps(value, ensure_ascii=False)


def encode_values(reader: Generator[IonEvent, Any], end: IonEventType) -> Iterator[str]:
    """Yield the JSON of each value or field up to the end of a container or of the stream."""
    while (event := reader.send(NEXT_EVENT)).event_type is not end:
        name = "" if event.field_name is None else quote(event.field_name.text) + ":"
        if event.event_type is IonEventType.SCALAR:
            yield name + encode_scalar(event.ion_type, event.value)
        elif event.event_type is IonEventType.CONTAINER_START:
            items = ",".join(encode_values(reader, IonEventType.CONTAINER_END))
            yield name + (f"{{{items}}}" if event.ion_type is IonType.STRUCT else f"[{items}]")
        else:
            raise EOFError("the file ends within a value")


def convert_file(source: Path, target: Path) -> None:
    is_manifest = source.suffix == ".manifest"
    target = target if is_manifest else target.with_suffix(".json")
    target.parent.mkdir(parents=True, exist_ok=True)
    with source.open("rb") as file, target.open("wb") as out:
        # Unlike simpleion.load, the event readers keep repeated fields in order.
        if file.peek().startswith(BINARY_MARKER):
            reader = blocking_reader(managed_reader(binary_reader()), file)
        else:
            text = io.TextIOWrapper(file, encoding="utf-8-sig", newline="")
            reader = blocking_reader(managed_reader(text_reader(is_unicode=True)), text)
        try:
            for line in encode_values(reader, IonEventType.STREAM_END):
                renamed = line.replace('.ion"', '.json"') if is_manifest else line
                out.write(renamed.encode() + b"\n")
        except Exception as error:  # the library has no common exception type
            raise ValueError(f"{source} is truncated or is not valid Ion: {error}") from error


def convert_export(source: Path, target: Path) -> None:
    """Convert the data files and manifests. The target appears only when it is complete."""
    files = sorted(source.rglob("[!.]*.ion"))
    if not files:
        raise ValueError(f"{source} has no .ion files; name an uncompressed export's directory")
    if target.exists():
        raise ValueError(f"{target} exists; name a new directory")
    files += source.rglob("[!.]*.manifest")
    with tempfile.TemporaryDirectory(prefix=".ion-", dir=target.parent) as work:
        staged = Path(work, "export")
        with ProcessPoolExecutor() as pool:
            list(pool.map(convert_file, files, [staged / f.relative_to(source) for f in files]))
        staged.rename(target)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        convert_export(Path(sys.argv[1]), Path(sys.argv[2]))
    except (OSError, ValueError) as failure:
        sys.exit(str(failure))
