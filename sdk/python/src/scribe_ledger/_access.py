"""Establishes the prefixes of the client's access key, and whether inclusion proofs must do.

An access key with prefixes may not fetch proofs that reveal neighboring keys. A 403 cannot justify
that downgrade, because any proxy can send one. The ledger entry that defines the key can.
"""

import json
import time
from base64 import b64decode
from collections.abc import Awaitable, Callable
from typing import NamedTuple, TypeVar

from ._consistency import current_stale_read
from ._credentials import Credentials
from ._errors import ProofDeniedError, UnprovableError, require
from ._proofs.extract import Prefixes
from ._proofs.inclusion import check_portable
from ._trust import Trust
from ._wire import parsing

T = TypeVar("T")

_LIMIT_LIFETIME = 60  # seconds until the stronger proofs are requested again


class InclusionOnlyError(UnprovableError):
    """The ledger has proven that the access key gets only inclusion proofs."""


class _Definition(NamedTuple):
    prefixes: Prefixes
    has_neighbor_proofs: bool
    has_extracts: bool


class AccessLimit:
    def __init__(self, trust: Trust, credentials: Credentials) -> None:
        self._trust, self._credentials = trust, credentials
        self._limited_until = 0.0
        self._allowed_at = 0  # a ledger size at which the access key obtained a stronger proof
        self._has_extracts = False
        self._prefixes: tuple[Prefixes, float] = (), 0.0  # with their expiry

    async def guard(self, prove: Callable[[], Awaitable[T]]) -> T:
        """Fetch a proof with neighbors, or raise InclusionOnlyError if the limit is proven."""
        if time.monotonic() >= self._limited_until:
            size = self._trust.size
            try:
                result = await prove()
            except ProofDeniedError:
                if not await self._prove_limit():
                    raise
                self._limited_until = time.monotonic() + _LIMIT_LIFETIME
            else:
                if not self._has_extracts:  # During an upgrade, the next member may have none.
                    self.note_allowed(size)
                return result
        if (read := current_stale_read()) and read.has_signed_time:
            raise UnprovableError("the access key may not fetch the proofs that bound staleness")
        raise InclusionOnlyError(
            "the server found no such version, but an access key with prefixes may not fetch "
            "proofs of absence; use an access key that was added with --neighbor-proofs"
        )

    def note_allowed(self, size: int) -> None:
        """Record that a request for a stronger proof succeeded when the pin had that size."""
        self._allowed_at = size

    def note_extracts(self) -> None:
        """Record that the server has proven a read from extracts."""
        self._has_extracts = True

    async def requires_extracts(self) -> bool:
        """Report whether the client must accept nothing weaker in place of an extract."""
        return bool((key := await self._prove_own()) and key.has_extracts)

    async def prove_prefixes(self) -> Prefixes:
        """Return the access key's prefixes, or none unless the ledger proves them."""
        if time.monotonic() >= self._prefixes[1]:
            if not (key := await self._prove_own()):
                return ()
            self._prefixes = key.prefixes, time.monotonic() + _LIMIT_LIFETIME
        return self._prefixes[0]

    async def _prove_limit(self) -> bool:
        key = await self._prove_own()
        return bool(key and key.prefixes and not key.has_neighbor_proofs and not key.has_extracts)

    async def _prove_own(self) -> _Definition | None:
        body = await self._trust.fetch("/v1/proof/access")
        with parsing("definition of the access key"):
            fields = json.loads(body)
            own, own_checkpoint = check_portable(fields["proof"])
            first, first_checkpoint = check_portable(fields["first_proof"])
            value = b64decode(fields["value_b64"])
            own.check_value(value)
            key = json.loads(value)
            hashes = [secret["sha256"] for secret in key.get("secrets", [])]
            by_certificate = key.get("certificate", False)
            is_own = self._credentials.matches(key["name"], hashes, by_certificate=by_certificate)
            prefixes = tuple(prefix.encode() for prefix in key.get("prefixes") or ())
            found = _Definition(
                prefixes, bool(key.get("neighbor_proofs")), bool(key.get("extracts"))
            )
            folder = own.key.removesuffix(key["name"].encode())
        await self._trust.accept(own_checkpoint)
        await self._trust.accept(first_checkpoint)
        # Any writer can store a look-alike outside the reserved prefix. A protected ledger accepts
        # no anonymous write, so the anonymous entry of the first access key identifies that prefix.
        is_reserved = folder != own.key and folder.endswith(b"/keys/")
        is_first = first.key.startswith(folder) and not first.principal and first.seq < own.seq
        require(is_reserved and is_first, "the entry does not define an access key")
        return (
            found if is_own and (found.has_neighbor_proofs or own.seq >= self._allowed_at) else None
        )
