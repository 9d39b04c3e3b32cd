// The comparison of a transfer's record with the entries that follow it.

import { expect, test } from "vitest";
import { balanceOf } from "../dist/balance.js";
import { evaluateAmounts, selectBound } from "../dist/transfer/amounts.js";
import { loadVectors } from "./harness.js";

interface EntryVector {
  key: string;
  content_type: string;
  time: number;
  principal: string;
  value: string;
  previous: string | null;
}

interface AmountsVector {
  name: string;
  time: number;
  principal: string;
  adds: { key: string; amount: string }[];
  entries: (EntryVector | null)[];
  want: string;
}

function toFollowing(entry: EntryVector | null) {
  if (!entry) return undefined;
  return {
    ...entry,
    contentType: entry.content_type,
    time: BigInt(entry.time),
    balance: balanceOf(entry.value),
    previous: balanceOf(entry.previous ?? "0"),
  };
}

test.each(loadVectors<AmountsVector>("transfer_amounts"))("vector: $name", (vector) => {
  const adds = vector.adds.map(({ key, amount }) => ({ key, amount: BigInt(amount) }));
  const record = { time: BigInt(vector.time), principal: vector.principal, adds };
  const bound = selectBound(record, vector.entries.map(toFollowing));
  expect(evaluateAmounts(record, bound)).toBe(vector.want);
});
