// The comparison of a transfer's record with the entries that follow it.

import { expect, test } from "vitest";
import { balanceOf } from "../dist/balance.js";
import { evaluateAmounts, selectBound } from "../dist/transfer/amounts.js";
import { withStatedBounds } from "../dist/transfer/record.js";
import { loadVectors } from "./harness.js";

interface EntryVector {
  key: string;
  content_type: string;
  time: number;
  principal: string;
  value: string;
  previous: string | null;
}

interface AddVector {
  key: string;
  amount: string;
  min?: string;
  max?: string;
  if_exists?: boolean;
}

interface AmountsVector {
  name: string;
  time: number;
  principal: string;
  adds: AddVector[];
  requested?: AddVector[];
  entries: (EntryVector | null)[];
  withheld?: boolean;
  want: string;
}

function toFollowing(entry: EntryVector | null, isWithheld = false) {
  if (!entry) return undefined;
  const previous = entry.previous === null ? null : balanceOf(entry.previous);
  return {
    ...entry,
    contentType: entry.content_type,
    time: BigInt(entry.time),
    balance: balanceOf(entry.value),
    previous: isWithheld ? undefined : previous,
  };
}

function toAdds(adds: AddVector[]) {
  return adds.map(({ key, amount, min, max, if_exists = false }) => ({
    key,
    amount: BigInt(amount),
    min: min === undefined ? min : BigInt(min),
    max: max === undefined ? max : BigInt(max),
    ifExists: if_exists,
    force: false,
  }));
}

test.each(loadVectors<AmountsVector>("transfer_amounts"))("vector: $name", (vector) => {
  const adds = withStatedBounds(toAdds(vector.adds), toAdds(vector.requested ?? vector.adds));
  const record = { time: BigInt(vector.time), principal: vector.principal, adds };
  const entries = vector.entries.map((entry) => toFollowing(entry, vector.withheld));
  const bound = selectBound(record, entries);
  expect(evaluateAmounts(record, bound)).toBe(vector.want);
});
