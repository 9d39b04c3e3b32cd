"""The consistency of a call, which it passes to all its requests."""

from collections.abc import Callable
from typing import NamedTuple


class Consistency(NamedTuple):
    """How current the response to a read must be."""

    # A node may serve the read from its own state.
    is_stale: bool = False
    max_staleness: float | None = None
    # For a verified stale read, returns the number of entries that the node must have.
    least_size: Callable[[], int] | None = None
    # The index of the only endpoint to ask. It gets one attempt.
    endpoint: int | None = None
    # The checkpoint came with a write. A server that was rolled back would have forked the ledger.
    is_receipt: bool = False
    # The request is repeated if the node cannot reach the archive or the key store.
    retries_stores: bool = True
    # The request is repeated if no endpoint has the signing key.
    retries_signers: bool = True

    def add_to(self, target: str) -> str:
        """Return the target of a stale request."""
        bound = f"&max_staleness={self.max_staleness:.9f}s" if self.max_staleness else ""
        return f"{target}{'&' if '?' in target else '?'}consistency=stale{bound}"


LINEARIZABLE = Consistency()
NO_STORE_RETRIES = Consistency(retries_stores=False)
RECEIPT = Consistency(is_receipt=True)
STALE = Consistency(is_stale=True)
