"""Tracks which endpoint is the leader, so that a write need not be forwarded."""

import math
import time

from ._fork import STATE_LOCK
from ._io import Exchange

_FOLLOWER_RESPONSES = 4  # A client that makes fewer calls would not profit from a search.
_SEARCH_INTERVAL = 10.0  # seconds; the leader may be absent, or behind a load balancer


class Leader:
    """Safe for concurrent use. A race can only cause a write to be forwarded."""

    def __init__(self) -> None:
        self.endpoint: int | None = None
        self._follower_responses = 0
        self._next_search = -math.inf

    def observe(self, endpoint: int, exchange: Exchange) -> None:
        """Note the role that a response states."""
        role = exchange.headers.get("X-Scribe-Role")
        if role == "follower":
            self._follower_responses += 1

        if role == "leader" and exchange.status < 500:
            self.endpoint = endpoint
        else:
            self.forget(endpoint)

    def forget(self, endpoint: int) -> None:
        if self.endpoint == endpoint:
            self.endpoint = None

    def claim_search(self) -> bool:
        """Report whether a search for the leader is due. If so, the caller must start it."""
        if self.endpoint is not None or self._follower_responses < _FOLLOWER_RESPONSES:
            return False

        with STATE_LOCK:
            now = time.monotonic()
            if now < self._next_search:
                return False
            self._next_search = now + _SEARCH_INTERVAL
        return True
