"""Finds the fields that a filter takes for missing, which sdk/testdata/paths.json checks."""

from typing import Any

_MAX_SEARCHED_ELEMENTS = 1000


class PathSearch:
    """One search for a field in the elements of lists, and under names that contain dots."""

    def __init__(self) -> None:
        self._elements = 0

    def can_reach(self, at: Any, path: tuple[str | int, ...]) -> bool:
        """Report whether path can lead to a value other than null.

        That is assumed for the elements beyond the limit, and for a list within a list.
        """
        if not path:
            return at is not None
        if isinstance(at, dict):
            return self._can_reach_in_object(at, path)
        if not isinstance(at, list):
            return False
        if isinstance(path[0], int):
            return path[0] < len(at) and self.can_reach(at[path[0]], path[1:])
        self._elements += len(at)
        if self._elements > _MAX_SEARCHED_ELEMENTS:
            return True
        return any(isinstance(item, list) or self.can_reach(item, path) for item in at)

    def _can_reach_in_object(self, at: dict[str, Any], path: tuple[str | int, ...]) -> bool:
        name = ""
        for i, step in enumerate(path):
            name += str(step)
            if name in at and self.can_reach(at[name], path[i + 1 :]):
                return True
            name += "."
        return False
