import { expect, onTestFinished, test } from "vitest";
import type { Metrics, Status } from "../src/cluster.js";
import { type History, WINDOW_SECONDS, addReading } from "../src/overview/samples.js";
import { call, startCluster } from "./cluster.js";
import { Ledger, checkView, open, run } from "./harness.js";

test("an empty ledger shows commands that work, and polling stops in a hidden tab", async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  const page = await open(`${ledger.url}/ui`);
  const card = page.locator("section", { hasText: "The ledger is empty" });
  await card.waitFor();
  await checkView(page, "overview-empty");

  const [write, read, verify] = await card.locator("code").allInnerTexts();
  const shell = (command: string) =>
    run("sh", ["-c", command], {
      env: { AWS_EC2_METADATA_DISABLED: "true", PATH: process.env.PATH },
    });
  await shell(write);
  expect((await shell(read)).stdout).toBe("hello, ledger");
  await ledger.scribe(...verify.split(" ").slice(1));
  await card.waitFor({ state: "detached" });

  await page.clock.install();
  await page.reload();
  await page.getByRole("table", { name: "Members" }).waitFor();
  await page.evaluate(() =>
    Object.defineProperty(document, "hidden", { value: true, configurable: true }),
  );
  await page.clock.runFor(20_000);
  await page.evaluate(() => {
    const send = fetch;
    window.fetch = (url, init) => ((document.body.dataset.polled = "yes"), send(url, init));
  });
  await page.clock.runFor(20_000);
  expect(await page.locator("body").getAttribute("data-polled")).toBeNull();
  await page.evaluate(() => {
    Object.defineProperty(document, "hidden", { value: false });
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
  });
  await page.locator("body[data-polled]").waitFor();
});

test("three nodes: a transfer of leadership, and the loss of one, two and all", async () => {
  const nodes = await startCluster(["eu-west", "us-east", "us-east"]);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.remove()))));
  const status = () => call<Status>(nodes[0], "GET /cluster/status");
  await expect.poll(async () => (await status()).members.every((m) => m.healthy)).toBe(true);

  const successor = (await status()).leader === 3 ? 2 : 3;
  const page = await open(`${nodes[0].url}/ui#/admin`);
  await page.getByRole("button", { name: "Transfer leadership…" }).click();
  await page.getByLabel("New leader").selectOption(`${successor}`);
  await page.getByRole("button", { name: "Transfer leadership", exact: true }).click();
  await page.getByText(`Node ${successor} is now the leader`).waitFor();

  await page.getByRole("link", { name: "Storage" }).click();
  await page.getByText("Not configured").waitFor();

  await page.getByRole("link", { name: "Overview" }).click();
  const members = page.getByRole("table", { name: "Members" });
  const row = (id: number) => members.getByRole("row", { name: `Node ${id}` });
  await page.getByRole("status").getByText("Healthy").waitFor();
  expect(await row(3).innerText()).toContain("us-east");
  await page.getByRole("table", { name: "Regions" }).getByText("2 of 2").waitFor();
  // The charts include the requests that other members serve.
  const writeLatency = page
    .locator("section", { hasText: "Write latency" })
    .getByRole("definition");
  const writeAndRead = async () => {
    await call(nodes[1], "PUT /v1/kv/a", {});
    return writeLatency.first().innerText();
  };
  await expect.poll(writeAndRead).toMatch(/\d/);

  await nodes[successor - 1].kill();
  await row(successor).getByText("Down").waitFor();
  const problems = page.getByRole("region", { name: "Problems" });
  await problems.getByText("A member is down or cut off").waitFor();
  await problems.getByText("systemctl start scribe").first().waitFor();
  await page.getByText("2 of 3", { exact: true }).waitFor();
  await checkView(page, "overview-degraded");

  await nodes[successor === 3 ? 1 : 2].kill();
  await problems.getByText("There is no leader: of 3 voters").waitFor();
  await page.getByText("writes are rejected").waitFor();

  await nodes[0].kill();
  await page.getByText("The node that serves this console is unreachable").waitFor();
  expect(await members.count()).toBe(0);
  expect(await page.getByRole("link", { name: "Open node 2" }).getAttribute("href")).toBe(
    `${nodes[1].url}/ui`,
  );
  await checkView(page, "overview-unreachable");
});

test("samples cover only the time between readings, and their number is bounded", () => {
  const node = (uptime: number, size: number, fast: number, slow: number): Metrics => ({
    node_id: 1,
    uptime_seconds: uptime,
    tree_size: size,
    routes: {
      kv_get: {
        count: fast + slow,
        buckets: [
          [1, fast],
          [50, slow],
        ],
      },
    },
  });
  let history: History = { samples: [] };
  const add = (time: number, metrics: Metrics) =>
    (history = addReading(history, { time, nodes: [metrics] })).samples.at(-1);

  add(0, node(10, 100, 0, 1000));
  expect(add(2, node(12, 300, 98, 1002))).toEqual({
    time: 2,
    writes: 100,
    reads: 50,
    readP50: 0.001,
    readP99: 0.05,
  });
  expect(add(4, node(1, 300, 5, 0)), "after a restart").toEqual({ time: 4 });
  expect(add(100, node(97, 900, 9, 0)), "after a pause").toEqual({ time: 100 });
  for (let time = 101; time < 1000; time++) add(time, node(time, 900, 9, 0));
  expect(history.samples).toHaveLength(WINDOW_SECONDS);
});
