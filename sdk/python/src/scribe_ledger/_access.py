"""Proves the prefixes of the client's access key, which decide whether it takes signed answers.

A 403 cannot justify those, because any proxy can send one. The entry that defines the key can.
"""

import json
from base64 import b64decode
from collections.abc import Generator
from contextlib import contextmanager
from typing import NamedTuple

from ._consistency import STALE, Consistency
from ._credentials import Credentials
from ._errors import ForkError, InconclusiveError, ServerError, VerificationError, require
from ._proof_fetcher import ProofFetcher
from ._proofs.inclusion import check_portable
from ._proofs.prefixes import Prefixes
from ._retired import repeat_if_retired
from ._trust import Trust
from ._wire import parsing


class Limit(NamedTuple):
    prefixes: Prefixes = ()
    has_neighbor_proofs: bool = False


@contextmanager
def excusing_replacement(credentials: Credentials) -> Generator[None]:
    """Make a failed verification inconclusive if the credentials are replaced during the block.

    They can have other prefixes, so a list for the old ones differs from a proof for the new ones.
    """
    began = credentials.refresh()
    try:
        yield
    except VerificationError as error:
        if isinstance(error, ForkError) or credentials.refresh() == began:
            raise
        raise InconclusiveError(
            "the access key was replaced during the read, so its results may differ from their "
            "proofs; repeat it"
        ) from error


class Access:
    def __init__(self, fetcher: ProofFetcher, trust: Trust, credentials: Credentials) -> None:
        self._fetcher = fetcher
        self._trust = trust
        self._credentials = credentials
        # After the revision of the credentials with the pin's era, and the denials.
        self._proven = (-1, 0), 0, Limit()
        self.least_seq = 0  # Earlier definitions of the access key are known to be replaced.

    @property
    def limit(self) -> Limit:
        """The limit that was proven last."""
        return self._proven[2]

    async def prove(self, consistency: Consistency, claimed: Prefixes | None = None) -> Limit:
        """Return the limit. New credentials, a 403 or other claimed prefixes cause a request."""
        # A loss can include the entry that has defined the access key.
        revision = self._credentials.refresh(), self._trust.era
        now, proven = (revision, self._fetcher.denials), self._proven
        if now[0] != proven[0]:
            self.least_seq = 0
        if now != proven[:2] or claimed not in (None, proven[2].prefixes):
            limit = await self._fetch(consistency) if self._credentials.has_identity else Limit()
            self._proven = proven = *now, limit
        return proven[2]

    @repeat_if_retired
    async def _fetch(self, consistency: Consistency) -> Limit:
        try:
            body = await self._fetcher.fetch("/v1/proof/access", STALE, params={"if_limited": True})
        except ServerError as error:
            if error.status not in (404, 409):  # An archive may lack the definition.
                raise
            return Limit()
        if not body:
            return Limit()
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
            prefixes = sorted(prefix.encode() for prefix in key.get("prefixes") or ())
            folder = own.key.removesuffix(key["name"].encode())
        if not is_own or not prefixes or own.seq < self.least_seq:
            return Limit()
        await self._trust.accept(own_checkpoint, consistency)
        await self._trust.accept(first_checkpoint, consistency)
        # Any writer can store a look-alike outside the reserved prefix. A protected ledger accepts
        # no anonymous write, so the anonymous entry of the first access key identifies that prefix.
        is_reserved = folder != own.key and folder.endswith(b"/keys/")
        is_first = first.key.startswith(folder) and not first.principal and first.seq < own.seq
        require(is_reserved and is_first, "the entry does not define an access key")
        self.least_seq = own.seq
        widest = (p for i, p in enumerate(prefixes) if not p.startswith(tuple(prefixes[:i])))
        return Limit(tuple(widest), bool(key.get("neighbor_proofs")))
