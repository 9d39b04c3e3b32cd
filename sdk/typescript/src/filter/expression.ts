// Filter expressions, which a verifying client evaluates itself: a server cannot prove that it has
// omitted only entries that do not match.

import { toBytes, toText } from "../base/bytes.js";
import { type Json, parseJson } from "../base/json.js";
import { UnprovableError, checkArgument } from "../errors.js";
import { type Path, isUnreadablePath } from "./path.js";
import { readTime } from "./time.js";
import { type Token, Tokens } from "./tokens.js";
import { type Value, toNumber, valueOf } from "./value.js";
import {
  MATCH,
  MISMATCH,
  type Verdict,
  isMatch,
  relate,
  testAll,
  testAny,
  withUnreadablePath,
} from "./verdict.js";

type Test = (root: Json) => Verdict;

interface Operand {
  first: Token;
  evaluate: (root: Json) => Value;
  /** Returns the field before any conversion. It is undefined for a literal. */
  find?: (root: Json) => Json;
  path?: Path;
  convert?: (value: Value) => Value;
}

const MAX_BYTES = 4096;
const MAX_DEPTH = 32;
const CONSTANTS = new Map<string, Value>([
  ["true", true],
  ["false", false],
  ["null", null],
  ["nil", null],
]);
const ORDERINGS: Record<string, (sign: number) => boolean> = {
  "<": (sign) => sign < 0,
  "<=": (sign) => sign <= 0,
  ">": (sign) => sign > 0,
  ">=": (sign) => sign >= 0,
};

interface Filter {
  /** Returns the verdict for a value. A value that is not JSON is a mismatch. */
  testValue: (value: Uint8Array) => Verdict;
  /** What a node would send in X-Scribe-Hint, or "". */
  hint: string;
}

export function compileFilter(filter: string): Filter {
  checkArgument(toBytes(filter).length <= MAX_BYTES, "a filter can have at most 4,096 bytes");
  const parser = new Parser(filter);
  const test = parser.or(1);
  if (parser.peek().kind !== "end")
    parser.fail(parser.peek(), "expected and, or, or the end of the filter");
  const testValue = (value: Uint8Array) => {
    const root = parseValue(value);
    return root === undefined ? MISMATCH : test(root);
  };
  return { testValue, hint: parser.hint };
}

/** Parses a stored value, or returns undefined if it is not JSON. */
function parseValue(value: Uint8Array): Json | undefined {
  const text = toText(value).trim();
  try {
    return parseJson(text, "first");
  } catch {
    if (!isJson(text)) return undefined;
    // A node reads deeper values than parseJson does, so a mismatch could omit what the node selects.
    throw new UnprovableError("cannot filter a value that is nested this deeply");
  }
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

class Parser extends Tokens {
  hint = "";

  or(depth: number): Test {
    const tests = [this.and(depth)];
    while (this.accept("or", "||")) tests.push(this.and(depth));
    return (root) => testAny(tests, (test) => test(root));
  }

  private and(depth: number): Test {
    const tests = [this.unary(depth)];
    while (this.accept("and", "&&")) tests.push(this.unary(depth));
    return (root) => testAll(tests, (test) => test(root));
  }

  private unary(depth: number): Test {
    if (depth > MAX_DEPTH) this.fail(this.peek(), "the filter is nested too deeply");
    if (this.accept("not", "!")) return negate(this.unary(depth + 1));
    if (!this.accept("(")) return this.test();
    const test = this.or(depth + 1);
    this.expect(")");
    return test;
  }

  private test(): Test {
    const left = this.operand();
    const { text } = this.peek();
    if (this.accept("in")) return this.membership(left);
    if (this.accept("not")) {
      this.expect("in");
      return negate(this.membership(left));
    }
    if (this.accept("!=")) return negate(this.comparison(left, "=="));
    if (this.accept("==", ...Object.keys(ORDERINGS))) return this.comparison(left, text);
    return this.fail(this.peek(), "expected a comparison such as == true, > 10 or in [1, 2]");
  }

  private comparison(left: Operand, operator: string): Test {
    const right = this.operand();
    this.checkOperands(left, right);
    const literal = [left, right].find((operand) => !operand.find);
    if (literal && operator !== "==") {
      const bound = literal.evaluate(null);
      if (isUnordered(bound))
        this.fail(literal.first, `${literal.first.text} has no order; compare it with == or !=`);
      if (typeof bound === "string" && toNumber(bound)) {
        this.hint ||=
          `the filter compares with the string "${bound}", by which "9" sorts after "10"; to compare ` +
          `numbers, write ${bound} without quotes, and number(field) if the field is a string`;
      }
    }
    const areTimes = isTime(left) || isTime(right);
    const test: Test = (root) => {
      const [a, b] = [left.evaluate(root), right.evaluate(root)];
      // Two missing fields, which may both be misspelled, are not equal.
      if (!literal && a === null) return MISMATCH;
      if (operator === "==") return relate(a, b, areTimes);
      return relate(a, b, areTimes, (sign) => !isUnordered(a) && ORDERINGS[operator](sign));
    };
    const needsScalar = literal?.evaluate(null) !== null;
    return checkPath(right, needsScalar, checkPath(left, needsScalar, test));
  }

  private membership(left: Operand): Test {
    if (!this.accept("[")) {
      const array = this.operand();
      const { find } = array;
      if (!find || array.convert)
        this.fail(array.first, "in requires a list, or a field that holds an array");
      this.checkOperands(left, array);
      const areTimes = isTime(left);
      const test: Test = (root) => {
        const [items, wanted] = [find(root), left.evaluate(root)];
        if (!Array.isArray(items) || (left.find && wanted === null)) return MISMATCH;
        return testAny(items, (item) => relate(valueOf(item), wanted, areTimes));
      };
      return checkPath(array, false, checkPath(left, true, test));
    }
    if (!left.find) this.fail(left.first, "a comparison needs a field");
    const list: Value[] = [];
    while (!this.accept("]")) {
      if (list.length > 0) this.expect(",");
      const item = this.operand();
      if (item.find) this.fail(item.first, "a list cannot contain a field; a string needs quotes");
      this.checkOperands(left, item);
      list.push(item.evaluate(null));
      if ((typeof list[0] === "bigint") !== (typeof list.at(-1) === "bigint")) {
        this.fail(item.first, "a list cannot mix times with other values");
      }
    }
    const test: Test = (root) => {
      const value = left.evaluate(root);
      return testAny(list, (item) => relate(value, item, typeof item === "bigint"));
    };
    const needsScalar = list.some((item) => item !== null);
    return checkPath(left, needsScalar, test);
  }

  /** Rejects operands that result from missing or misplaced quotes, and would match nothing. */
  private checkOperands(left: Operand, right: Operand): void {
    const [field, other] = left.find ? [left, right] : [right, left];
    if (!field.find)
      this.fail(left.first, "a comparison needs a field; write its name without quotes");
    if (other.find && (left.first.text !== "$" || right.first.text !== "$")) {
      this.fail(right.first, "quote a string, or start both sides with $. to compare two fields");
    }
    if (other.find || !field.convert) return;
    const literal = other.evaluate(null);
    if (field.convert(literal) !== literal) {
      this.fail(other.first, "compare number(...) with a number, and date(...) with a time");
    }
  }

  private operand(): Operand {
    const first = this.next();
    if (first.kind !== "name" || !this.accept("(")) return this.fieldOrLiteral(first);
    const convert =
      first.text === "number" ? toNumber : first.text === "date" ? readTime : undefined;
    if (!convert) this.fail(first, "unknown function; the functions are date and number");
    const inner = this.fieldOrLiteral(this.next());
    this.expect(")");
    if (inner.find) return { ...inner, convert, evaluate: (root) => convert(inner.evaluate(root)) };
    const value = convert(inner.evaluate(null)) ?? this.fail(inner.first, `invalid ${first.text}`);
    return { ...inner, evaluate: () => value };
  }

  private fieldOrLiteral(first: Token): Operand {
    const { kind, text } = first;
    const literal = (value: Value) => ({ first, evaluate: () => value });
    const number = (digits: string) =>
      literal(toNumber(digits.replaceAll("_", "")) ?? this.fail(first, "invalid number"));
    if (kind === "string") return literal(text);
    if (kind === "number") return number(text);
    if (text === "-" && this.peek().kind === "number") return number("-" + this.next().text);
    if (kind !== "name") this.fail(first, "expected a field or a value");
    if (CONSTANTS.has(text)) return literal(CONSTANTS.get(text));
    if (CONSTANTS.has(text.toLowerCase()))
      this.fail(first, "write true, false and null in lower case");
    const path = this.path(text);
    const find = (root: Json) => path.reduce(step, root);
    return { first, path, find, evaluate: (root) => valueOf(find(root)) };
  }

  private path(first: string): Path {
    const path: Path = first === "$" ? [] : [first];
    for (;;) {
      if (this.accept(".", "?.")) {
        const name = this.next();
        if (name.kind === "string" || !/^[\p{L}_$]/u.test(name.text))
          this.fail(name, "expected a field name");
        path.push(name.text);
      } else if (this.accept("[")) {
        const index = this.next();
        if (index.kind !== "string" && !/^\d+$/.test(index.text))
          this.fail(index, "expected an index or a quoted name");
        path.push(index.kind === "string" ? index.text : Number(index.text));
        this.expect("]");
      } else {
        return path;
      }
    }
  }
}

function step(at: Json, name: string | number): Json {
  if (typeof name === "number") return Array.isArray(at) ? (at[name] ?? null) : null;
  return at instanceof Map ? (at.get(name) ?? null) : null;
}

/** Returns a test that is like `test`, but uncertain if the path of an operand is unreadable. */
function checkPath({ path, find }: Operand, needsScalar: boolean, test: Test): Test {
  if (!path || !find) return test;
  const matchesMissing = isMatch(test(null));
  return (root) => {
    const verdict = test(root);
    if (verdict === MATCH && !matchesMissing) return verdict; // The test has read the field.
    const isUnreadable = isUnreadablePath(root, path, find(root), needsScalar);
    return isUnreadable ? withUnreadablePath(verdict) : verdict;
  };
}

function negate(test: Test): Test {
  return (root) => MATCH - test(root);
}

/** Reports whether an operand is a call of date. Whatever is compared with it is read as a time. */
function isTime({ convert, evaluate }: Operand): boolean {
  return convert === readTime || typeof evaluate(null) === "bigint";
}

function isUnordered(value: Value): boolean {
  return value === null || typeof value === "boolean";
}
