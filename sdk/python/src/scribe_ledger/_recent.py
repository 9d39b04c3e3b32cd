"""A bounded map."""

from collections.abc import Iterable

_MIN_REMEMBERED = 4096


class Recent[K, V]:
    """A map that keeps the last `least` keys, and a few times as many at most."""

    def __init__(self, least: int = _MIN_REMEMBERED) -> None:
        self._least = least
        self._newer: dict[K, V] = {}
        self._older: dict[K, V] = {}

    def get(self, key: K) -> V | None:
        return self._newer.get(key, self._older.get(key))

    def set(self, key: K, value: V) -> None:
        self._make_room()
        self._newer[key] = value

    def update(self, items: Iterable[tuple[K, V]]) -> None:
        self._make_room()
        self._newer.update(items)

    def _make_room(self) -> None:
        if len(self._newer) >= self._least:
            self._older, self._newer = self._newer, {}

    def discard(self, key: K) -> None:
        self._newer.pop(key, None)
        self._older.pop(key, None)
