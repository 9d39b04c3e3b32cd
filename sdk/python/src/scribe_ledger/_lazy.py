"""Supports the lazy imports, which keep the start of a program short.

A module that a verified `get` does not need is imported with `lazy` by the modules that it does
need. A module whose import has an effect, such as registering a hook, must not be lazy.
"""

import importlib
import os
import sys
from collections.abc import Callable
from functools import cache
from types import LazyImportType
from typing import Any

from . import _fork  # noqa: F401  Its hook must be registered first, so that it runs after ours.

_PACKAGE = "scribe_ledger"


def public[T](definition: T) -> T:
    """Make tracebacks and pickles name the package as the module of a class or function."""
    definition.__module__ = _PACKAGE
    return definition


class component[T]:  # noqa: N801
    """Like `functools.cached_property`, but threads that race all get the same result.

    Its function may then run more than once, so it must only construct objects.
    """

    def __init__(self, create: Callable[[Any], T]) -> None:
        self._create = create

    def __get__(self, instance: object, owner: type | None = None) -> T:
        if instance is None:
            return self  # type: ignore[return-value]
        created: T = vars(instance).setdefault(self._create.__name__, self._create(instance))
        return created


@cache
def _resolve_imports() -> None:
    """Complete all lazy imports of the package, including those in progress in other threads.

    A child that is forked while another thread imports a module would wait for that import forever.
    """
    resolved: set[str] = set()
    while names := {n for n in sys.modules.copy() if n.partition(".")[0] == _PACKAGE} - resolved:
        for name in names:
            # A module that another thread is importing has all its attributes only afterwards.
            module = importlib.import_module(name)
            for attribute, value in vars(module).copy().items():
                if isinstance(value, LazyImportType):
                    getattr(module, attribute)
        resolved |= names


if sys.platform != "win32":
    os.register_at_fork(before=_resolve_imports)
