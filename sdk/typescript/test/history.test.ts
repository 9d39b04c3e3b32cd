import { setTimeout } from "node:timers/promises";
import { Client, type Entry, type Fetch, type HistoryOptions } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger();
const connect = (verifies: boolean, fetch?: Fetch) =>
  new Client(ledger.url, { ...(verifies && { verify: ledger.key }), fetch });
let versions: Entry[];

beforeAll(async () => {
  await ledger.start();
  const client = connect(false);
  for (let i = 0; i < 200; i++) {
    await client.putJson("h", { odd: i % 2 });
    if (i < 30) await setTimeout(2); // A Date has only milliseconds.
  }
  versions = (await collect(client.history("h"))).reverse();
});
afterAll(() => ledger.remove());

test.each([false, true])("an old page reads no later versions: verifies %s", async (verifies) => {
  let bytes = 0;
  const client = connect(verifies, async (url, init) => {
    const response = await fetch(url, init);
    bytes += (await response.clone().arrayBuffer()).byteLength;
    return response;
  });
  await collect(client.history("h"));
  const whole = bytes;
  const toTime = versions[9].time;
  for (const [page, first] of [
    [client.history("h", { reverse: true, limit: 2 }), 0],
    [client.history("h", { toTime, limit: 2 }), 8],
    [client.statement("h", { toTime, before: versions[199].seq, limit: 2 }), 8],
  ] as const) {
    bytes = 0;
    expect((await collect<{ seq: bigint }>(page))[0].seq).toBe(versions[first].seq);
    expect(bytes).toBeLessThan(whole / 2);
  }
});

test.each([
  [false, "true"],
  [true, "true"],
  [true, "rejected"],
  [true, 2],
  [true, 27],
  [true, 199],
])("a false hint hides no version: verifies %s, hint %s", async (verifies, hint) => {
  const client = connect(verifies, (url, init) => {
    if (!url.includes("reverse") || hint === "true") return fetch(url, init);
    if (typeof hint === "string") return fetch(`${url}&start=unsupported`, init);
    const seq = versions[hint].seq + 1n;
    return fetch(`${url.split("?")[0]}?reverse=1&cursor=${seq}&as_of_seq=${seq}`, init);
  });
  const seqs = versions.map(({ seq }) => seq);
  const toTime = versions[23].time;
  const selections: [HistoryOptions, bigint[]][] = [
    [{ fromTime: versions[7].time, toTime }, seqs.slice(7, 23)],
    [{ asOf: seqs[8], toTime }, seqs.slice(0, 9)],
    [{ filter: "odd == 0", keysOnly: true }, seqs.filter((_, i) => i % 2 === 0)],
  ];
  for (const [options, want] of selections) {
    for (const reverse of [true, false]) {
      const found = await collect(client.history("h", { ...options, reverse, pageSize: 70 }));
      expect(found.map(({ seq }) => seq)).toEqual(want);
      want.reverse();
    }
  }
});
