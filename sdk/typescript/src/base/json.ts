// JSON.parse rounds integers beyond 2^53 and hides duplicate names, so proofs need another parser.

/** A number as it was written. */
export class JsonNumber {
  constructor(readonly text: string) {}
}

export type JsonObject = Map<string, Json>;
export type Json = null | boolean | string | JsonNumber | Json[] | JsonObject;

type Duplicates = "reject" | "first" | "last";

const MAX_DEPTH = 2000;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
// eslint-disable-next-line no-control-regex -- JSON forbids these characters in a string.
const UNESCAPED = /[^"\\\x00-\x1f]*/y;

/** Parses JSON, or throws a SyntaxError. `duplicates` decides what a repeated name means. */
export function parseJson(text: string, duplicates: Duplicates = "reject"): Json {
  const parser = new Parser(text, duplicates);
  const value = parser.value(0);
  if (parser.peek() !== undefined) parser.fail("trailing data");
  return value;
}

/** Formats a value with the indentation of a trust file. */
export function formatJson(value: Json, indent = "\n"): string {
  const inner = indent + "  ";
  const enclose = (open: string, items: string[], close: string) =>
    open + (items.length > 0 ? inner + items.join("," + inner) + indent : "") + close;
  if (value instanceof JsonNumber) return value.text;
  if (Array.isArray(value)) {
    const items = value.map((item) => formatJson(item, inner));
    return enclose("[", items, "]");
  }
  if (value instanceof Map) {
    const members = [...value].map(
      ([name, v]) => `${JSON.stringify(name)}: ${formatJson(v, inner)}`,
    );
    return enclose("{", members, "}");
  }
  return JSON.stringify(value);
}

/**
 * Reports whether two values are the same. The order of an object's fields does not matter, and
 * numbers are compared by their exact decimal value. Half of a surrogate pair counts as U+FFFD,
 * which is how other languages read it.
 */
export function isSameJson(a: Json, b: Json | undefined): boolean {
  if (a instanceof JsonNumber)
    return b instanceof JsonNumber && normalizeNumber(a) === normalizeNumber(b);
  if (Array.isArray(a))
    return Array.isArray(b) && a.length === b.length && a.every((v, i) => isSameJson(v, b[i]));
  if (a instanceof Map) {
    if (!(b instanceof Map)) return false;
    const [left, right] = [withWellFormedNames(a), withWellFormedNames(b)];
    return left.size === right.size && [...left].every(([k, v]) => isSameJson(v, right.get(k)));
  }
  if (typeof a === "string") return typeof b === "string" && a.toWellFormed() === b.toWellFormed();
  return a === b;
}

function withWellFormedNames(object: JsonObject): JsonObject {
  return new Map([...object].map(([name, value]) => [name.toWellFormed(), value]));
}

/** Returns a number as its significant digits and an exponent. */
function normalizeNumber({ text }: JsonNumber): string {
  const [mantissa, exponent = "0"] = text.split(/e/i);
  const [whole, fraction = ""] = mantissa.split(".");
  const digits = (whole + fraction).replace(/^-?0*/, "");
  if (digits === "") return "0";
  let end = digits.length;
  while (digits[end - 1] === "0") end--;
  const sign = text.startsWith("-") ? "-" : "";
  const shift = digits.length - end - fraction.length;
  return `${sign}${digits.slice(0, end)}e${BigInt(exponent) + BigInt(shift)}`;
}

class Parser {
  private at = 0;

  constructor(
    private readonly text: string,
    private readonly duplicates: Duplicates,
  ) {}

  value(depth: number): Json {
    if (depth > MAX_DEPTH) this.fail("nesting too deep");
    switch (this.peek()) {
      case '"':
        return this.string();
      case "{":
        return this.object(depth + 1);
      case "[":
        return this.array(depth + 1);
      case "t":
        return this.literal(true);
      case "f":
        return this.literal(false);
      case "n":
        return this.literal(null);
    }
    NUMBER.lastIndex = this.at;
    if (!NUMBER.test(this.text)) this.fail("expected a value");
    return new JsonNumber(this.text.slice(this.at, (this.at = NUMBER.lastIndex)));
  }

  /** Skips whitespace and returns the next character. */
  peek(): string | undefined {
    for (; ; this.at++) {
      const c = this.text[this.at];
      if (c !== " " && c !== "\n" && c !== "\r" && c !== "\t") return c;
    }
  }

  fail(reason: string): never {
    throw new SyntaxError(`invalid JSON at offset ${this.at}: ${reason}`);
  }

  private object(depth: number): JsonObject {
    const members: JsonObject = new Map();
    this.at++;
    if (this.accept("}")) return members;
    do {
      if (this.peek() !== '"') this.fail("expected a name");
      const name = this.string();
      this.expect(":");
      const value = this.value(depth);
      if (!members.has(name) || this.duplicates === "last") members.set(name, value);
      else if (this.duplicates === "reject") this.fail("duplicate name");
    } while (this.accept(","));
    this.expect("}");
    return members;
  }

  private array(depth: number): Json[] {
    const items: Json[] = [];
    this.at++;
    if (this.accept("]")) return items;
    do items.push(this.value(depth));
    while (this.accept(","));
    this.expect("]");
    return items;
  }

  private string(): string {
    const { text, at: start } = this;
    UNESCAPED.lastIndex = start + 1;
    UNESCAPED.test(text);
    let end = UNESCAPED.lastIndex;
    const isPlain = text[end] === '"';
    while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
    this.at = end + 1;
    return isPlain
      ? text.slice(start + 1, end)
      : (JSON.parse(text.slice(start, end + 1)) as string);
  }

  private literal(value: boolean | null): Json {
    const word = String(value);
    if (!this.text.startsWith(word, this.at)) this.fail("expected a value");
    this.at += word.length;
    return value;
  }

  private accept(symbol: string): boolean {
    if (this.peek() !== symbol) return false;
    this.at++;
    return true;
  }

  private expect(symbol: string): void {
    if (!this.accept(symbol)) this.fail(`expected ${symbol}`);
  }
}
