"""The verifier keys that the user has given, as text or in files that can be replaced."""

import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from ._encoding import decode_text, read_text
from ._proofs.note import Verifier, parse_verifier

Verify = str | os.PathLike[str] | Iterable[str | os.PathLike[str]]

_MAX_FILE_BYTES = 4 << 20


class GivenKeys:
    """Finding no key is an error. The caller must not call `reread` concurrently."""

    def __init__(self, verify: Verify) -> None:
        sources = [verify] if isinstance(verify, str | os.PathLike) else verify
        if isinstance(sources, bytes) or not isinstance(sources, Iterable):
            raise TypeError("verify must be a verifier key, a pathlib.Path or a list of them")
        self._sources = [s if isinstance(s, str) else Path(s).absolute() for s in sources]
        try:
            self._keys = [_load(source) for source in self._sources]
        except ValueError as error:
            raise ValueError(f"verify: {error}; pass a file as a pathlib.Path") from None
        if not self.verifiers:
            raise ValueError(
                "verify has no key; get the ledger's key with scribe checkpoint --verifier-key"
            )

    @property
    def verifiers(self) -> list[Verifier]:
        return [key for keys in self._keys for key in keys]

    def reread(self) -> list[Verifier]:
        """Return the keys as they are now. A missing, empty or invalid file keeps its last keys."""
        for index, source in enumerate(self._sources):
            with suppress(OSError, ValueError):
                if isinstance(source, Path) and source.is_file():  # A pipe can be read only once.
                    self._keys[index] = _load(source) or self._keys[index]
        return self.verifiers


def load_verifiers(verify: Verify) -> list[Verifier]:
    """Parse verifier keys from text and from files. Finding none is an error."""
    return GivenKeys(verify).verifiers


def _load(source: str | Path) -> list[Verifier]:
    text = decode_text(source) if isinstance(source, str) else read_text(source, _MAX_FILE_BYTES)
    return [parse_verifier(word) for word in text.split()]
