// When a client accepts a checkpoint, a new key or a loss. trust.json specifies the key changes.

import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  type SignerFacts,
  explainUntrusted,
  findOvertaking,
  inOrder,
  isNewer,
  needForKeyChanges,
} from "../dist/proven/acceptance.js";
import { countKept, relateOrigins } from "../dist/proven/origins.js";
import { isPutBack, isRetired, judgeStoredPin } from "../dist/proven/reread.js";
import { type End, newKeyring } from "../dist/verify/keyring.js";
import type { Checkpoint } from "../dist/verify/note.js";

// A restore or a failover appends a suffix to the origin.
const ORIGINS: Record<string, string> = {
  first: "ledger",
  second: "ledger/0000000a",
  third: "ledger/0000000a/0000000b",
  sibling: "ledger/0000000c",
  foreign: "other",
};

/** Returns the checkpoint that a text such as "first 10" describes. */
function at(text: string): Checkpoint {
  const [name, size] = text.split(" ");
  return { origin: ORIGINS[name], size: BigInt(size), root: "", note: text };
}

test.each<[string, Partial<SignerFacts>, string]>([
  ["a trusted signer needs no key changes", {}, "none"],
  ["an unknown signer needs them", { isTrusted: false }, "required"],
  [
    "even if they were fetched before",
    { isTrusted: false, hasAskedAboutSigners: true },
    "required",
  ],
  ["they cannot help an unsigned checkpoint", { isTrusted: false, hasSignatures: false }, "none"],
  ["a sign of a rotation is followed up", { suggestsRotation: true }, "optional"],
  ["but only once", { suggestsRotation: true, hasAskedAboutSigners: true }, "none"],
])("key changes: %s", (_, facts, want) => {
  const usual = {
    hasSignatures: true,
    isTrusted: true,
    suggestsRotation: false,
    hasAskedAboutSigners: false,
  };
  expect(needForKeyChanges({ ...usual, ...facts })).toBe(want);
});

test.each([
  { origin: "first", key: "first", isReportedReplaced: false, want: "unexplained" },
  { origin: "second", key: "first", isReportedReplaced: false, want: "unexplained" },
  { origin: "second", key: "first", isReportedReplaced: true, want: "replaced" },
  { origin: "first", key: "second", isReportedReplaced: false, want: "formerOrigin" },
  { origin: "first", key: "second", isReportedReplaced: true, want: "formerOrigin" },
])("an untrusted checkpoint of $origin under a key of $key is $want", (row) => {
  const facts = {
    ...row,
    isArchiveOfUnknownKey: false,
    origin: ORIGINS[row.origin],
    validKeys: [`${ORIGINS[row.key]}+hash+key`],
  };
  expect(explainUntrusted(facts)).toBe(row.want);
});

test.each([
  ["first", "archiveMayPredate"],
  ["second", "unexplained"],
])("an archive of %s whose signer is unknown, under a key of first, is %s", (origin, want) => {
  const validKeys = [`${ORIGINS.first}+hash+key`];
  const facts = { validKeys, isReportedReplaced: false, isArchiveOfUnknownKey: true };
  expect(explainUntrusted({ ...facts, origin: ORIGINS[origin] })).toBe(want);
});

test.each([
  ["first 11", true],
  ["first 10", false],
  ["second 11", false],
])("whether %s excuses a retired signer of 10 entries: %s", (trusted, want) => {
  expect(findOvertaking(at("first 10"), [undefined, at(trusted)]) !== undefined).toBe(want);
});

test.each([
  ["first 11", "first 10", true],
  ["first 10", "first 10", false],
  ["first 9", "first 10", false],
  ["second 10", "first 10", true],
  ["first 10", "second 10", false],
  ["sibling 10", "second 10", false],
])("whether a consistent %s replaces the pin %s: %s", (seen, pin, want) => {
  expect(isNewer(at(seen), at(pin))).toBe(want);
});

test.each([
  ["first 9", "first 10"],
  ["first 10", "second 5"],
  ["second 5", "sibling 10"],
])("of a stored pin and the client's, %s precedes %s", (older, newer) => {
  expect(inOrder(at(older), at(newer))).toEqual([at(older), at(newer)]);
  expect(inOrder(at(newer), at(older))).toEqual([at(older), at(newer)]);
});

describe("a checkpoint with another origin than the pin", () => {
  test.each([
    ["first 10", "second 10", "restore"],
    ["first 10", "third 5", "restore"],
    ["second 10", "sibling 10", "restore"],
    ["second 0", "sibling 10", "unrelated"],
    ["second 10", "first 20", "former"],
    ["first 10", "foreign 10", "unrelated"],
  ])("with the pin %s, %s is: %s", (pin, seen, kind) => {
    expect(relateOrigins(newKeyring([]), at(pin), at(seen))).toEqual({ kind });
  });

  const end = at("first 10");
  const ends = new Map<string, End>([[end.origin, { checkpoint: end, next: ORIGINS.second }]]);
  const lost = { kind: "lostInFailover", older: at("first 11"), newer: at("second 20"), kept: 10n };
  test.each([
    ["first 10", "second 20", { kind: "failover", end, newer: at("second 20") }],
    ["second 20", "first 8", { kind: "failover", end, newer: at("second 20") }],
    ["first 11", "second 20", lost],
    ["second 20", "first 11", lost],
    ["first 11", "sibling 20", { kind: "restore" }],
  ])("after a failover at 10 entries, with the pin %s and %s", (pin, seen, want) => {
    expect(relateOrigins({ ...newKeyring([]), ends }, at(pin), at(seen))).toEqual(want);
  });
});

// A restore is written as "origin < the former origin and its kept entries".
test.each<[string, string, string, string[], bigint | "fork"]>([
  ["a restore names its loss", "first 10", "second 20", ["second < first 7"], 7n],
  ["without a restore, nothing excuses it", "first 10", "second 20", [], "fork"],
  ["nor does one that kept the pin", "first 10", "second 20", ["second < first 10"], "fork"],
  ["nor one that the pin follows", "second 10", "third 20", ["second < first 7"], "fork"],
  ["nor one from another ledger", "first 10", "second 20", ["second < foreign 7"], "fork"],
  ["the greater loss counts", "first 10", "third 20", ["third < second 5", "second < first 7"], 5n],
  ["an unlisted restore may have lost all", "first 10", "third 20", ["third < second 15"], 0n],
  [
    "siblings share what both kept",
    "second 9",
    "sibling 9",
    ["second < first 4", "sibling < first 6"],
    4n,
  ],
])("a contradiction of the pin: %s", (_, pin, seen, restores, want) => {
  const changes = restores.map((restore) => {
    const [name, former] = restore.split(" < ");
    return { origin: ORIGINS[name], former: at(former) };
  });
  expect(countKept(changes, at(pin), at(seen)) ?? "fork").toBe(want);
});

/** The tables that all clients share. */
interface RereadTables {
  stored_pin: (Record<"name" | "own" | "stored" | "want", string> &
    Record<"own_accepted" | "stored_accepted", string[]>)[];
  put_back: (Record<"name" | "found" | "saved", string> &
    Record<"found_size" | "saved_size", number> & { want: boolean })[];
  retired_key: (Record<"name" | "key" | "pin", string> &
    Record<"signed_pin" | "replaced" | "want", boolean>)[];
}

describe("files that were reread", () => {
  const file = new URL("../../testdata/reread.json", import.meta.url);
  const tables = JSON.parse(readFileSync(file, "utf8")) as RereadTables;

  test.each(tables.stored_pin)("stored pin: $name", (row) => {
    const own = { origin: row.own, accepted: row.own_accepted };
    const stored = { origin: row.stored, accepted: row.stored_accepted };
    expect(judgeStoredPin(own, stored)).toBe(row.want);
  });

  test.each(tables.put_back)("put back: $name", (row) => {
    const pin = (origin: string, size: number) => ({
      origin,
      size: BigInt(size),
      root: "",
      note: "",
    });
    expect(isPutBack(pin(row.found, row.found_size), pin(row.saved, row.saved_size))).toBe(
      row.want,
    );
  });

  test.each(tables.retired_key)("retired key: $name", (row) => {
    const key = { origin: row.key, hasSignedPin: row.signed_pin, wasReplaced: row.replaced };
    expect(isRetired(key, row.pin)).toBe(row.want);
  });
});
