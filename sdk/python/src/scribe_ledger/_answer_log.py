"""Keeps signed answers for an audit, as defined in docs/reference/format/audit.md."""

import json
import secrets
from base64 import b64encode
from pathlib import Path

from ._encoding import FileName
from ._errors import ScribeError
from ._io import IO
from ._statefile import open_private


class AnswerLog:
    """Threads and processes can share the file, which can be renamed at any time."""

    def __init__(self, name: FileName, sample: float, layer: IO) -> None:
        if not 0 < sample <= 1:
            raise ValueError("answer_sample must be greater than 0, and at most 1")
        self._path, self._sample, self._layer = Path(name).absolute(), sample, layer
        self._append(b"")  # A write must not be the first call to find that the file is unusable.

    async def keep(self, statement: bytes, signatures: bytes) -> None:
        if secrets.SystemRandom().random() < self._sample:  # The server must not predict it.
            fields = {"format": "scribe-answer-v1", "statement": b64encode(statement).decode()}
            line = json.dumps(fields | {"signatures": signatures.decode()}, separators=(",", ":"))
            await self._layer.call_blocking(lambda: self._append(line.encode() + b"\n"))

    def _append(self, line: bytes) -> None:
        try:
            with open(self._path, "ab", buffering=0, opener=open_private) as file:
                if file.write(line) != len(line):
                    raise OSError(f"short write to {self._path}")
        except OSError as error:
            raise ScribeError(f"cannot keep signed answers: {error}") from error
