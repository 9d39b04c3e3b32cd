import { InvalidArgumentError } from "../errors.js";

export interface Token {
  kind: "name" | "number" | "string" | "symbol" | "end";
  /** The content of a string, or the source of any other token. */
  text: string;
  at: number;
}

const TOKEN =
  /([\p{L}_$][\p{L}\p{Nd}_$]*)|((?:\d[\d_]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:[eE][+-]?\d+)?)(?![\w$])|("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`)|([=!<>]=|&&|\|\||\?\.|[-<>!()[\],.])|\S/gu;
const KEYWORDS = ["and", "or", "not", "in"];
const ESCAPE =
  /\\(?:u\{([\da-fA-F]{1,6})\}|u([\da-fA-F]{4})|U([\da-fA-F]{8})|x([\da-fA-F]{2})|([0-3][0-7]{2})|(.))/g;
const ESCAPED: Partial<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

/** A cursor over the tokens of a filter. */
export class Tokens {
  private readonly tokens: Token[] = [];
  private index = 0;

  constructor(filter: string) {
    for (const { 0: text, 1: name, 2: number, 3: string, 4: symbol, index: at } of filter.matchAll(
      TOKEN,
    )) {
      if (string) this.tokens.push({ kind: "string", text: this.unquote(string, at), at });
      else if (number) this.tokens.push({ kind: "number", text, at });
      else if (symbol || KEYWORDS.includes(name)) this.tokens.push({ kind: "symbol", text, at });
      else if (name) this.tokens.push({ kind: "name", text, at });
      else this.fail({ at }, `unexpected ${text}`);
    }
    this.tokens.push({ kind: "end", text: "", at: filter.length });
  }

  peek(): Token {
    return this.tokens[Math.min(this.index, this.tokens.length - 1)];
  }

  next(): Token {
    const token = this.peek();
    this.index++;
    return token;
  }

  /** Consumes the next token if it is one of the symbols. */
  accept(...symbols: string[]): boolean {
    const { kind, text } = this.peek();
    const isMatch = kind === "symbol" && symbols.includes(text);
    if (isMatch) this.index++;
    return isMatch;
  }

  expect(symbol: string): void {
    if (!this.accept(symbol)) this.fail(this.peek(), `expected ${symbol}`);
  }

  fail({ at }: Pick<Token, "at">, cause: string): never {
    throw new InvalidArgumentError(`filter: at position ${at + 1}: ${cause}`);
  }

  private unquote(quoted: string, at: number): string {
    const content = quoted.slice(1, -1);
    if (quoted.startsWith("`")) return content;
    return content.replace(ESCAPE, (_, ...groups: (string | undefined)[]) => {
      const [braced, short, long, byte, octal, char] = groups;
      const code = octal ? parseInt(octal, 8) : parseInt(braced ?? short ?? long ?? byte ?? "", 16);
      if (code <= 0x10ffff) return String.fromCodePoint(code);
      if (char === "\\" || char === quoted[0]) return char;
      return ESCAPED[char ?? ""] ?? this.fail({ at }, "a string has an invalid escape");
    });
  }
}
