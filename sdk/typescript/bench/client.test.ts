// Measures the client against one node on this machine. Run it with `make bench`.

import { Client } from "scribe-ledger";
import { afterAll, beforeAll, test } from "vitest";
import { Ledger } from "../test/harness.js";

const ENTRIES = 200_000;
const VALUE = "v".repeat(100);
const ROUNDS = 5;
const READS_PER_ROUND = 400;

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

const connect = (verifies: boolean) =>
  new Client(ledger.url, verifies ? { verify: ledger.key } : {});
const keyOf = (verifies: boolean, i: number) => `${Number(verifies)}/${String(i).padStart(8, "0")}`;

/** Returns the wall time and the client's CPU time of one of `count` operations, in µs. */
async function measure(count: number, run: () => Promise<void>) {
  const [start, usage] = [performance.now(), process.cpuUsage()];
  await run();
  const { user, system } = process.cpuUsage(usage);
  return { wall: (1000 * (performance.now() - start)) / count, cpu: (user + system) / count };
}

test.each([false, true])("bulk writes (verify: %s)", async (verifies) => {
  const writer = connect(verifies).writer();
  const { wall, cpu } = await measure(ENTRIES, async () => {
    for (let i = 0; i < ENTRIES; i++) await writer.put(keyOf(verifies, i), VALUE);
    await writer.flush();
  });
  console.log(
    `bulk writes, verify=${String(verifies)}: ${(1e6 / wall).toFixed(0)}/s (target: 50000), ${cpu.toFixed(1)} µs of client CPU each`,
  );
});

test("verified and unverified reads", async () => {
  const read = (client: Client, round: number) =>
    measure(READS_PER_ROUND, async () => {
      for (let i = round * READS_PER_ROUND; i < (round + 1) * READS_PER_ROUND; i++) {
        await client.get(keyOf(i % 2 === 0, (i * 7919) % ENTRIES));
      }
    });
  const [plain, verifying] = [connect(false), connect(true)];
  const rounds = [];
  // The clients take turns, so that both see the same load. Round 0 warms them up.
  for (let round = 0; round <= ROUNDS; round++) {
    const [a, b] = [await read(plain, round), await read(verifying, round)];
    if (round > 0) rounds.push({ a, b, ratio: b.wall / a.wall });
  }
  const { a, b, ratio } = rounds.sort((x, y) => x.ratio - y.ratio)[ROUNDS >> 1];
  const describe = ({ wall, cpu }: typeof a) =>
    `${wall.toFixed(0)} µs (${cpu.toFixed(0)} of client CPU)`;
  console.log(
    `read: ${describe(a)}, verified: ${describe(b)}, ratio ${ratio.toFixed(2)} (target: at most 3)`,
  );
});
