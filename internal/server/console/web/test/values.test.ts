import { expect, test } from "vitest";
import { compareValues } from "../src/browse/difference.js";
import { imageType, indentJson, paginate, tokenizeJson } from "../src/browse/formats.js";
import { encodeText, keyParam, parseKeyParam } from "../src/browse/keys.js";
import { parseMoment, parseTime } from "../src/browse/query.js";
import { encodeCell } from "../src/browse/tables.js";
import { href } from "../src/router.js";

test("indenting JSON changes only white space", () => {
  const stored = ' {"n":1e400, "n":9007199254740993,"s":"a \\" ,{\\u0041","e":[ ],"o":[{}]}';
  const indented = indentJson(stored) ?? "";
  expect(indented).toBe(
    '{\n  "n": 1e400,\n  "n": 9007199254740993,\n  "s": "a \\" ,{\\u0041",\n  "e": [],\n  "o": [\n    {}\n  ]\n}',
  );
  expect(tokenizeJson(indented).reduce((all, { text }) => all + text, "")).toBe(indented);
  expect(indentJson("{a:1}")).toBeUndefined();
  expect(indentJson("[".repeat(2000) + "]".repeat(2000))?.length).toBeLessThan(300_000);
});

test.each(["", "\n".repeat(1200), "x" + "😀".repeat(40_000), ("y".repeat(999) + "\n").repeat(99)])(
  "pages are bounded and lose nothing (%#)",
  (text) => {
    const pages = paginate(text);
    expect(pages.join("")).toBe(text);
    for (const page of pages) {
      expect(page.isWellFormed() && page.length <= 32_768 && page.split("\n").length <= 501).toBe(
        true,
      );
    }
  },
);

test("SVG is not an image", () => {
  expect(imageType(encodeText("<svg/>"))).toBeUndefined();
  expect(imageType(encodeText("GIF89a"))).toBe("image/gif");
});

test("a difference shows every change, or says that there are too many", () => {
  const changes = (a: string, b: string) => {
    const difference = compareValues(encodeText(a), encodeText(b));
    if (difference.kind !== "lines") return difference.kind;
    return difference.lines.filter(({ kind }) => kind !== "same").map((l) => `${l.kind} ${l.text}`);
  };
  expect(changes("a", "a")).toBe("equal");
  expect(changes("", "a")).toEqual(["added a"]);
  expect(changes("a", "a\n")).toEqual(["added "]);
  expect(changes("[1,2]", "[1,3]")).toEqual(["removed   2", "added   3"]);
  expect(changes("[1]", "[ 1]")).toEqual(["removed [1]", "added [ 1]"]);
  const long = "x".repeat(5000);
  expect(changes(`${long}1`, `${long}2`)).toEqual([
    `removed (4960 characters) …${long.slice(-40)}1`,
    `added (4960 characters) …${long.slice(-40)}2`,
  ]);
  expect(changes("a\n".repeat(600), "b\n".repeat(600))).toBe("tooLarge");
  expect(compareValues(Uint8Array.of(255), Uint8Array.of(254))).toMatchObject({ format: "hex" });
});

test.each([
  ["=1+1", "'=1+1"],
  [" \t@cmd", '"\' \t@cmd"'],
  ["＋x", "'＋x"],
  ["-1.5e3", "-1.5e3"],
  ["-", "-"],
  ["-$400.00", "-$400.00"],
  ["-3.20 €", "-3.20 €"],
  ["+$1,200", '"+$1,200"'],
  [" -$5 ", " -$5 "],
  ["'-$400.00", "''-$400.00"],
  ["-$A$1", "'-$A$1"],
  ["-R$5", "'-R$5"],
  ["-$5+A1", "'-$5+A1"],
  ["=$5", "'=$5"],
  ["'=1+1", "''=1+1"],
  ["'t Hooft", "'t Hooft"],
  ['a;"b"', '"a;""b"""'],
])("the cell %j is written as %j", (cell, written) => {
  expect(encodeCell(cell)).toBe(written);
});

test("any key survives a link", () => {
  for (const key of [encodeText("\ufeff a+b&c#%2F/\0\n"), Uint8Array.of(0xfb, 0xff, 0x2f)]) {
    const query = href("browse", keyParam("key", key)).split("?")[1];
    expect(parseKeyParam(new URLSearchParams(query), "key")).toEqual(key);
  }
});

test("as of a time that the console shows includes its whole second", () => {
  expect(parseMoment("2026-03-01 10:30:05 UTC").asOfTime).toBe("2026-03-01T10:30:05.999999Z");
  expect(parseMoment("2026-03-01T10:30:05Z").asOfTime).toBe("2026-03-01T10:30:05Z");
});

test("a time is in UTC unless it has a zone", () => {
  expect(parseTime("2026-03-01")).toBe("2026-03-01T00:00:00Z");
  expect(parseTime("2026-03-01 10:30:05 UTC")).toBe("2026-03-01T10:30:05Z");
  expect(parseTime("2026-03-01T10:30:05.123456+02:00")).toBe("2026-03-01T10:30:05.123456+02:00");
  for (const text of ["2026-02-30", "yesterday", "2026-03-01 25:00"]) {
    expect(() => parseTime(text)).toThrow("invalid time");
  }
});
