// The search with a dishonest relay (internal/test/dishonest) must reach every verified call.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "scribe-ledger";
import { expect, test } from "vitest";
import { PACKAGE, REPOSITORY } from "./harness.js";

/** The other members of the client, by the reason why the search does not call them. */
const UNCOVERED = {
  "sends no request of its own, or only changes what the client trusts":
    "acceptLoss close usesSignedAnswers",
  "only encodes the argument of a covered method": "putJson",
  "differs from the covered freezeAccount only in its state": "closeAccount reopenAccount",
  "proves its records like the covered reserve and capture; steps.test.ts alters its requests":
    "increase sweep",
  "makes the verified reads of the covered statement; posted.test.ts alters its responses":
    "openHolds postedStatement",
  "only calls the covered method history, for keys that are the server's claim":
    "plaintextVersions",
  "returns the server's claim, as its documentation says":
    "describeSubject indexes subjects tenant tenants uncovered unit",
  "is an operator's request, whose response has no proof": `addIndex closeTenant createTenant
    dropIndex expire hold holdTenant issueAccessKey rebuildIndex release releaseTenant resumeExpiry
    revokeAccessKey setRetention`,
};

const driver = readFileSync(join(PACKAGE, "test/relayed.mjs"), "utf8");
const findAll = (pattern: RegExp, text: string) =>
  [...new Set(Array.from(text.matchAll(pattern), ([, name]) => name))].sort();

test("every method of the client is covered by the relayed driver, or has a reason", () => {
  const covered = findAll(/\bclient\.(\w+)\(/g, driver);
  const uncovered = Object.values(UNCOVERED).flatMap((names) => names.split(/\s+/));
  const existing = Object.getOwnPropertyNames(Client.prototype).filter((n) => n !== "constructor");
  expect([...covered, ...uncovered].sort()).toEqual(existing.sort());
});

test("the relayed driver has every call of the search", () => {
  const source = readFileSync(join(REPOSITORY, "internal/test/dishonest/call.go"), "utf8");
  const lists = findAll(/(?:Library|TypeScript|Failure)Ops = \[\]Op\{([^}]+)\}/g, source);
  const names = findAll(/(\w+)/g, lists.join());
  const ops = names.map((name) => new RegExp(`\\b${name} +Op = "(\\w+)"`).exec(source)?.[1]);
  expect(findAll(/^ {2}(?:async )?(\w+)\(client, c, result\)/gm, driver)).toEqual(ops.sort());
});
