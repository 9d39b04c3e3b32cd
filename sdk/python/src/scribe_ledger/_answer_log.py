"""Keeps signed answers for an audit, as defined in docs/reference/format/audit.md."""

import json
import secrets
from base64 import b64encode
from pathlib import Path

from ._encoding import FileName
from ._errors import ScribeError
from ._io import IO
from ._log import warn
from ._statefile import open_private

# Why a log stays empty.
UNLIMITED = (
    "without an access key that has prefixes, reads get full proofs, which need no audit; pass "
    "signed_answers=True to get signed answers instead"
)
_SAMPLE = "the sample has included no answer; raise answer_sample"
_UNUSED = "no result rested on a signed answer"

_MIN_QUIET_SAMPLE = 0.001  # A smaller one gets a warning while the log is empty.


class AnswerLog:
    """Threads and processes can share the file, which can be renamed at any time.

    An audit of an empty log finds nothing, so the log warns once if it is likely to stay empty.
    """

    def __init__(self, name: FileName, sample: float, layer: IO) -> None:
        if not 0 < sample <= 1:
            raise ValueError("answer_sample must be greater than 0, and at most 1")
        self._path, self._sample, self._layer = Path(name).absolute(), sample, layer
        self._has_kept = self._has_skipped = self._has_warned = False
        self._append(b"")  # A write must not be the first call to find that the file is unusable.

    async def keep(self, statement: bytes, signatures: bytes) -> None:
        if secrets.SystemRandom().random() >= self._sample:  # The server must not predict it.
            self._has_skipped = True
            if self._sample < _MIN_QUIET_SAMPLE:
                self.warn_if_empty(_SAMPLE)
            return
        self._has_kept = True
        fields = {"format": "scribe-answer-v1", "statement": b64encode(statement).decode()}
        line = json.dumps(fields | {"signatures": signatures.decode()}, separators=(",", ":"))
        await self._layer.call_blocking(lambda: self._append(line.encode() + b"\n"))

    def finish(self) -> None:
        """Warn if the log has stayed empty."""
        self.warn_if_empty(_SAMPLE if self._has_skipped else _UNUSED)

    def warn_if_empty(self, reason: str) -> None:
        if not self._has_kept and not self._has_warned:
            self._has_warned = True
            warn(f"answer_log has kept nothing: {reason}")

    def _append(self, line: bytes) -> None:
        try:
            with open(self._path, "ab", buffering=0, opener=open_private) as file:
                if file.write(line) != len(line):
                    raise OSError(f"short write to {self._path}")
        except OSError as error:
            raise ScribeError(f"cannot keep signed answers: {error}") from error
