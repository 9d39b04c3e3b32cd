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
        self._leaders: set[int] = set()  # the endpoints whose last response has said so
        self._clusters: dict[int, str | None] = {}  # from each endpoint's last response with a role
        self._follower_responses = 0
        self._next_search = -math.inf

    def observe(self, endpoint: int, exchange: Exchange) -> None:
        """Note the role that a response states."""
        role = exchange.headers.get("X-Scribe-Role")
        if role:
            self._clusters[endpoint] = exchange.headers.get("X-Scribe-Cluster")
        if role == "follower":
            self._follower_responses += 1

        if role == "leader" and exchange.status < 500:
            self._leaders.add(endpoint)
        else:
            self.forget(endpoint)

    def forget(self, endpoint: int) -> None:
        self._leaders.discard(endpoint)

    def find(self, home: int) -> int | None:
        """Return the leader of the cluster of `home`, which is the endpoint that other calls use.

        The endpoints can still include the cluster that a restore has replaced.
        """
        if home in self._leaders:
            return home
        cluster = self._clusters.get(home)
        return next((i for i in self._leaders.copy() if self._clusters[i] == cluster), None)

    def claim_search(self) -> bool:
        """Report whether a search for an unknown leader is due. If so, the caller starts it."""
        if self._follower_responses < _FOLLOWER_RESPONSES:
            return False

        with STATE_LOCK:
            now = time.monotonic()
            if now < self._next_search:
                return False
            self._next_search = now + _SEARCH_INTERVAL
        return True
