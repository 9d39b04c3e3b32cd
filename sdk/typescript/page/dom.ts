// Builds elements. Text from the evidence only ever becomes text nodes.

import { type ByteString, fromByteString, toExactText } from "../src/base/bytes.js";

export type Content = (Node | string)[];

/** Characters that are invisible, pass for a space, or change how others are laid out. */
const HIDDEN = /(^ | $|(?! )[\p{Cc}\p{Cf}\p{Z}\p{DI}])/u;
const HIDDEN_IN_LINES = /((?![\t\n]|\r\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{DI}])/u;

export function byId<T extends HTMLElement = HTMLElement>(id: string): T {
  return document.getElementById(id) as T;
}

export function fill(id: string, ...content: Content): void {
  byId(id).replaceChildren(...content);
}

export function element(tag: string, className: string, ...content: Content): HTMLElement {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...content);
  return node;
}

export function button(label: string, onclick: () => void): HTMLElement {
  return Object.assign(element("button", "link", label), { onclick });
}

/** Shows a name, with a mark in place of each hidden character. */
export function showName(name: string): HTMLElement {
  return withMarks(name, HIDDEN, codePointOf);
}

/** Is like `showName`, but keeps tabs and line breaks. */
export function showLines(text: string): HTMLElement {
  return withMarks(text, HIDDEN_IN_LINES, codePointOf);
}

/** Is like `showName`. If the bytes are not UTF-8, it marks all but printable ASCII. */
export function showBytes(bytes: ByteString): HTMLElement {
  const text = toExactText(fromByteString(bytes));
  if (text !== undefined) return showName(text);
  return withMarks(bytes, /([^ -~])/, (byte) => "\\x" + hexOf(byte, 2));
}

/** Returns a number with its noun, such as "1,200 records". */
export function count(n: number | bigint, noun: string, plural = noun + "s"): string {
  return `${n.toLocaleString("en")} ${Number(n) === 1 ? noun : plural}`;
}

function withMarks(text: string, pattern: RegExp, label: (c: string) => string): HTMLElement {
  const parts = text.split(pattern);
  return element("code", "", ...parts.map((s, i) => (i % 2 ? element("mark", "", label(s)) : s)));
}

function codePointOf(character: string): string {
  return "U+" + hexOf(character, 4);
}

function hexOf(character: string, digits: number): string {
  return (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(digits, "0");
}
