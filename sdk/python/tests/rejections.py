"""Find the places where the verifier rejects something, but that no test has reached.

Line coverage cannot show them, because a call of `require` runs whether it fails or not. Instead,
the tests append the stack of each rejection to the file in TEST_REJECTIONS, and
`python rejections.py FILE` compares that file with the source. docs/internals/testing.md has
the rules.
"""

import ast
import inspect
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import scribe_ledger
from scribe_ledger import (
    RollbackError,
    ScribeError,
    StaleError,
    UnwitnessedError,
    VerificationError,
)

SOURCE = Path(scribe_ledger.__file__).parent
VERDICTS = (VerificationError, RollbackError, StaleError, UnwitnessedError)
CHECKS = {"require", "require_format"}
EXCUSE = "# Unreachable: "


def record_rejections() -> None:
    """Record the stack of every later verdict, if TEST_REJECTIONS names a file."""
    log = os.environ.get("TEST_REJECTIONS")
    if not log:
        return
    recorded: set[str] = set()
    initialize = ScribeError.__init__

    def initialize_and_record(error: ScribeError, *args: object) -> None:
        initialize(error, *args)
        if not isinstance(error, VERDICTS):
            return
        new_calls = set(_calls_on_stack(error)) - recorded
        recorded.update(new_calls)
        if new_calls:
            with open(log, "a") as file:
                file.writelines(f"{call}\n" for call in new_calls)

    setattr(ScribeError, "__init__", initialize_and_record)  # noqa: B010


def _calls_on_stack(error: ScribeError) -> Iterator[str]:
    """Yield "FILE:LINE CALLEE" for each call in the SDK that has led to an error."""
    callee = type(error).__name__
    frame = inspect.currentframe()
    while frame:
        code = frame.f_code
        # The constructor of another class can raise an error itself, and then counts as a caller.
        is_constructor = code.co_name == "__init__" and frame.f_locals.get("self") is error
        if code.co_filename != __file__ and not is_constructor:
            path = Path(code.co_filename)
            if path.is_relative_to(SOURCE):
                yield f"{path.relative_to(SOURCE)}:{frame.f_lineno} {callee}"
            callee = code.co_name
        frame = frame.f_back


@dataclass(frozen=True)
class Rejection:
    file: Path
    lines: range
    callee: str
    text: str
    is_excused: bool

    def is_among(self, calls: set[str]) -> bool:
        return any(f"{self.file}:{line} {self.callee}" in calls for line in self.lines)


def _subclass_names(classes: tuple[type, ...]) -> set[str]:
    names = {c.__name__ for c in classes}
    return names.union(*(_subclass_names(tuple(c.__subclasses__())) for c in classes))


def _ends_with_excuse(lines: list[str]) -> bool:
    for line in map(str.strip, reversed(lines)):
        if not line.startswith("#"):
            return False
        if line.startswith(EXCUSE):
            return True
    return False


def find_rejections(sources: dict[Path, str]) -> Iterator[Rejection]:
    """Yield the calls of a check, of a verdict's class, or of a function that returns a verdict."""
    trees = {file: ast.parse(text) for file, text in sources.items()}
    classes = _subclass_names(VERDICTS)
    factories = {
        node.name
        for tree in trees.values()
        for node in ast.walk(tree)
        if isinstance(node, ast.FunctionDef)
        and node.returns is not None
        and ast.unparse(node.returns) in classes
    }
    rejecting = CHECKS | classes | factories

    for file, tree in trees.items():
        lines = sources[file].splitlines()
        for node in ast.walk(tree):
            if not isinstance(node, ast.Call):
                continue
            callee = ast.unparse(node.func).rpartition(".")[2]
            if callee in rejecting:
                span = range(node.lineno, (node.end_lineno or node.lineno) + 1)
                is_excused = _ends_with_excuse(lines[: node.lineno - 1])
                yield Rejection(file, span, callee, ast.unparse(node), is_excused)


def main(log: str) -> int:
    calls = set(Path(log).read_text().splitlines())
    sources = {path.relative_to(SOURCE): path.read_text() for path in SOURCE.rglob("*.py")}
    rejections = sorted(find_rejections(sources), key=lambda r: (r.file, r.lines.start))

    unreached = [r for r in rejections if not r.is_among(calls)]
    untested = [r for r in unreached if not r.is_excused]
    for r in untested:
        print(f"{r.file}:{r.lines.start}: {r.text:.160}")

    excused = len(unreached) - len(untested)
    print(f"Python: {len(rejections)} rejections, {excused} unreachable,", end=" ")
    print(f"{len(untested)} without a test")
    return 1 if untested else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
