"""Compiles filter expressions: see "Filter syntax" in docs/guides/queries.md."""

import re
from collections.abc import Callable, Iterable
from decimal import Decimal
from enum import IntEnum
from typing import Any, Literal, NamedTuple, NoReturn

from ._errors import UnprovableError
from ._json_values import OTHER, Instant, compare, is_deeper_than, parse_json, to_instant, to_number
from ._path_search import PathSearch

type Cause = Literal["time", "path"]


class Verdict(IntEnum):
    """The result of a test. It is uncertain if it rests on an unreadable time or path.

    In this order, "and" is the minimum and "or" the maximum.
    """

    MISMATCH = 0
    PATH_MISMATCH = 1
    TIME_MISMATCH = 2
    TIME_MATCH = 3  # only under a negation
    PATH_MATCH = 4  # only under a negation, or in a comparison with null
    MATCH = 5

    @property
    def is_match(self) -> bool:
        return self >= Verdict.TIME_MATCH

    @property
    def cause(self) -> Cause | None:
        """The reason why the verdict is uncertain, if it is."""
        if self in (Verdict.MISMATCH, Verdict.MATCH):
            return None
        return "time" if self in (Verdict.TIME_MISMATCH, Verdict.TIME_MATCH) else "path"

    def with_unreadable_path(self) -> Verdict:
        """Return an uncertain verdict that selects the same values."""
        return min(max(self, Verdict.PATH_MISMATCH), Verdict.PATH_MATCH)


type Test = Callable[[Any], Verdict]

_MAX_BYTES, _MAX_DEPTH = 4096, 32
_MAX_VALUE_DEPTH = 10_000  # that of Go's encoding/json
_TOKEN = re.compile(
    r"""(?P<string>"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`)
      | (?P<number>(?:[0-9][0-9_]*(?:\.[0-9_]*)?|\.[0-9][0-9_]*)(?:[eE][+-]?[0-9_]+)?)
      | (?P<name>(?:[^\W\d]|\$)[\w$]*)
      | (?P<symbol>[=!<>]=|&&|\|\||\?\.|\S)""",
    re.VERBOSE,
)
_ESCAPE = re.compile(r"\\(x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|[0-3][0-7]{2}|.)")
_ESCAPED = dict(zip("abfnrtv\\'\"", "\a\b\f\n\r\t\v\\'\"", strict=True))
_CONSTANTS = {"true": True, "false": False, "null": None, "nil": None}
_CONVERSIONS = {"number": to_number, "date": to_instant}
_KEYWORDS = {"and", "or", "not", "in"}
_QUOTED_BOUND_HINT = (
    'the filter compares with the string "{0}", by which "9" sorts after "10"; to compare numbers, '
    "write {0} without quotes, and number(field) if the field is a string"
)


def compile_filter(text: str) -> tuple[Callable[[bytes], Verdict], str]:
    """Return a function that gives the verdict for a value, and the filter's hint or "".

    Raise ValueError for bad syntax.
    """
    if len(text.encode()) > _MAX_BYTES:
        raise ValueError(f"a filter can have at most {_MAX_BYTES} bytes")
    parser = _Parser(text)
    test = parser.parse_or(0)
    if parser.token.kind != "end":
        parser.fail("and, or, or the end of the filter")

    def test_value(value: bytes) -> Verdict:
        try:
            return test(_parse_within_depth(value))
        except ValueError:
            return Verdict.MISMATCH
        except RecursionError:
            raise UnprovableError("cannot filter a value that is nested this deeply") from None

    return test_value, parser.hint


def _parse_within_depth(value: bytes) -> Any:
    """Like `parse_json`, but raise RecursionError for JSON that is too deep for a node."""
    parsed = parse_json(value)
    # Only the size of the stack limits the interpreter, which could match what a node omits.
    if is_deeper_than(value, _MAX_VALUE_DEPTH):
        raise RecursionError
    return parsed


class _Token(NamedTuple):
    kind: str | None
    text: str
    position: int


class _Operand(NamedTuple):
    token: _Token
    path: tuple[str | int, ...] | None = None  # None for a literal
    literal: Any = None
    convert: Callable[[Any], Any] | None = None

    @property
    def is_time(self) -> bool:
        """Whether this is a call of date. Whatever is compared with it is read as a time."""
        return self.convert is to_instant or isinstance(self.literal, Instant)

    def read(self, root: Any, needs_scalar: bool) -> tuple[Any, bool]:
        """Return the operand's value, and whether a comparison overlooks data at its path.

        needs_scalar indicates that no list can satisfy the comparison.
        """
        if self.path is None:
            return self.literal, False
        value = root
        for step in self.path:
            if isinstance(step, int):
                value = value[step] if isinstance(value, list) and step < len(value) else None
            else:
                value = value.get(step) if isinstance(value, dict) else None
        if value is None:
            return None, PathSearch().can_reach(root, self.path)
        is_unreadable = needs_scalar and isinstance(value, list) and len(value) > 0
        return (self.convert(value) if self.convert else value), is_unreadable


class _Parser:
    def __init__(self, text: str) -> None:
        tokens = (_Token(m.lastgroup, m[0], m.start()) for m in _TOKEN.finditer(text))
        self._tokens, self._end = tokens, _Token("end", "", len(text))
        self.token = next(tokens, self._end)
        self.hint = ""  # what a node would send in X-Scribe-Hint

    def fail(self, expected: str, token: _Token | None = None) -> NoReturn:
        kind, text, position = token or self.token
        found = "the filter ends" if kind == "end" else f"found {text!r:.40}"
        raise ValueError(f"at position {position + 1}: expected {expected}, but {found}")

    def parse_or(self, depth: int) -> Test:
        tests = [self._parse_and(depth)]
        while self._accept("or", "||"):
            tests.append(self._parse_and(depth))
        return lambda value: _any(test(value) for test in tests)

    def _parse_and(self, depth: int) -> Test:
        tests = [self._parse_unary(depth)]
        while self._accept("and", "&&"):
            tests.append(self._parse_unary(depth))
        return lambda value: _all(test(value) for test in tests)

    def _parse_unary(self, depth: int) -> Test:
        if depth >= _MAX_DEPTH:
            self.fail(f"at most {_MAX_DEPTH} levels of nesting")
        if self._accept("not", "!"):
            return _negate(self._parse_unary(depth + 1))
        if self._accept("("):
            test = self.parse_or(depth + 1)
            self._expect(")")
            return test
        left = self._parse_operand()
        if self._accept("not"):
            self._expect("in")
            return _negate(self._parse_membership(left))
        if self._accept("in"):
            return self._parse_membership(left)
        if self._accept("!="):
            return _negate(self._parse_comparison(left, "=="))
        if relation := self._accept("==", "<", "<=", ">", ">="):
            return self._parse_comparison(left, relation)
        self.fail("a comparison such as == true, > 10 or in [1, 2]")

    def _parse_comparison(self, left: _Operand, relation: str) -> Test:
        right = self._parse_operand()
        self._check_operands(left, right)
        for operand in (left, right):
            is_unordered = operand.path is None and isinstance(operand.literal, bool | None)
            if is_unordered and relation != "==":
                self.fail("a value that has an order", operand.token)
            is_quoted = isinstance(operand.literal, str) and to_number(operand.literal) is not OTHER
            if is_quoted and relation != "==" and not self.hint:
                self.hint = _QUOTED_BOUND_HINT.format(operand.literal)
        has_literal = left.path is None or right.path is None
        are_times = left.is_time or right.is_time
        needs_scalar = not any(o.path is None and o.literal is None for o in (left, right))

        def test(value: Any) -> Verdict:
            a, is_left_unreadable = left.read(value, needs_scalar)
            b, is_right_unreadable = right.read(value, needs_scalar)
            if a is None and not has_literal:  # Two missing fields are not equal.
                verdict = Verdict.MISMATCH
            else:
                verdict = _relate(a, relation, b, are_times)
            is_unreadable = is_left_unreadable or is_right_unreadable
            return verdict.with_unreadable_path() if is_unreadable else verdict

        return test

    def _parse_membership(self, left: _Operand) -> Test:
        if not self._accept("["):
            array = self._parse_operand()
            if array.path is None or array.convert:
                self.fail("a list such as [1, 2], or a field that holds an array", array.token)
            self._check_operands(left, array)
            return lambda value: _contains(array, left, value)
        if left.path is None:
            self.fail("a field", left.token)
        items: list[Any] = []
        while not self._accept("]"):
            if items:
                self._expect(",")
            item = self._parse_operand()
            if item.path is not None:
                self.fail("a literal, such as a string in quotes", item.token)
            if items and isinstance(items[0], Instant) != isinstance(item.literal, Instant):
                self.fail("a list of only times, or without times", item.token)
            self._check_operands(left, item)
            items.append(item.literal)
        return _one_of(left, items)

    def _check_operands(self, left: _Operand, right: _Operand) -> None:
        """Reject the operands that result from misplaced quotes, and that would match nothing."""
        if left.path is None and right.path is None:
            self.fail("a field, whose name has no quotes", left.token)
        for operand, other in ((right, left), (left, right)):
            if operand.path is not None and other.path is not None and operand.token.text != "$":
                self.fail("a string in quotes, or $. before both fields", operand.token)
            kind = Decimal if other.convert is to_number else Instant
            if other.convert and not isinstance(operand.literal, kind | None):
                self.fail("a number for number(...), and a date for date(...)", operand.token)

    def _parse_operand(self) -> _Operand:
        token = self._next()
        if token.text not in _CONVERSIONS or not self._accept("("):
            return self._parse_field_or_literal(token)
        convert, operand = _CONVERSIONS[token.text], self._parse_field_or_literal(self._next())
        self._expect(")")
        if operand.path is not None:
            return operand._replace(convert=convert)
        literal = convert(operand.literal)
        if literal is None or literal is OTHER:
            self.fail(f"a valid {token.text}", operand.token)
        return operand._replace(literal=literal)

    def _parse_field_or_literal(self, token: _Token) -> _Operand:
        if token.kind == "string":
            return _Operand(token, literal=self._unquote(token))
        if token.kind == "number" or (token.text == "-" and self.token.kind == "number"):
            digits = token.text if token.kind == "number" else "-" + self._next().text
            if (number := to_number(digits.replace("_", ""))) is OTHER:
                self.fail("a decimal number", token)
            return _Operand(token, literal=number)
        if token.text in _CONSTANTS:
            return _Operand(token, literal=_CONSTANTS[token.text])
        if token.kind != "name" or token.text in _KEYWORDS or token.text.lower() in _CONSTANTS:
            self.fail("a field or a value, with true, false and null in lower case", token)
        path: list[str | int] = [] if token.text == "$" else [token.text]
        while opening := self._accept(".", "?.", "["):
            step = self._next()
            if opening != "[" and step.kind == "name":
                path.append(step.text)
            elif opening == "[" and (step.kind == "string" or step.text.isdecimal()):
                path.append(self._unquote(step) if step.kind == "string" else int(step.text))
                self._expect("]")
            else:
                self.fail("an index or a quoted name" if opening == "[" else "a field name", step)
        return _Operand(token, tuple(path))

    def _unquote(self, token: _Token) -> str:
        def unescape(match: re.Match[str]) -> str:
            code = match[1]
            if len(code) == 1:
                return _ESCAPED.get(code) or self.fail("a valid escape sequence", token)
            return chr(int(code, 8) if code.isdecimal() else int(code[1:], 16))

        if token.text[0] == "`":
            return token.text[1:-1]
        text = _ESCAPE.sub(unescape, token.text[1:-1])
        return text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")  # joins pairs

    def _next(self) -> _Token:
        token, self.token = self.token, next(self._tokens, self._end)
        return token

    def _accept(self, *symbols: str) -> str:
        return self._next().text if self.token.text in symbols else ""

    def _expect(self, symbol: str) -> None:
        if not self._accept(symbol):
            self.fail(symbol)


def _negate(test: Test) -> Test:
    return lambda value: Verdict(Verdict.MATCH - test(value))


def _all(verdicts: Iterable[Verdict]) -> Verdict:
    result = Verdict.MATCH
    for verdict in verdicts:
        if verdict is Verdict.MISMATCH:
            return verdict
        result = min(result, verdict)
    return result


def _any(verdicts: Iterable[Verdict]) -> Verdict:
    result = Verdict.MISMATCH
    for verdict in verdicts:
        if verdict is Verdict.MATCH:
            return verdict
        result = max(result, verdict)
    return result


def _relate(left: Any, relation: str, right: Any, are_times: bool) -> Verdict:
    if are_times:
        left, right = to_instant(left), to_instant(right)
        are_present = left is not None and right is not None
        if are_present and (left is OTHER or right is OTHER):
            return Verdict.TIME_MISMATCH
    return Verdict.MATCH if compare(left, relation, right) else Verdict.MISMATCH


def _one_of(field: _Operand, items: list[Any]) -> Test:
    are_times = bool(items) and isinstance(items[0], Instant)
    needs_scalar = any(item is not None for item in items)

    def test(value: Any) -> Verdict:
        found, is_unreadable = field.read(value, needs_scalar)
        verdict = _any(_relate(found, "==", item, are_times) for item in items)
        return verdict.with_unreadable_path() if is_unreadable else verdict

    return test


def _contains(array: _Operand, element: _Operand, value: Any) -> Verdict:
    items, is_array_unreadable = array.read(value, needs_scalar=False)
    wanted, is_element_unreadable = element.read(value, needs_scalar=True)
    if not isinstance(items, list) or (wanted is None and element.path is not None):
        verdict = Verdict.MISMATCH
    else:
        verdict = _any(_relate(item, "==", wanted, element.is_time) for item in items)
    is_unreadable = is_array_unreadable or is_element_unreadable
    return verdict.with_unreadable_path() if is_unreadable else verdict
