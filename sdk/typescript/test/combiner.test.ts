// When concurrent calls share a request. The clock moves only when a test advances it.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Combiner } from "../dist/transfer/combiner.js";

let groups: { items: string[]; signal: AbortSignal }[];
let combiner: Combiner<string, string>;

const hang = () => new Promise<string>(() => undefined);
const call = (item: string, signal?: AbortSignal) =>
  combiner.run(item, () => Promise.resolve(`${item} alone`), signal);

beforeEach(() => {
  vi.useFakeTimers();
  groups = [];
  combiner = new Combiner((items, signal) => {
    groups.push({ items, signal });
    return items.map(async (item) => {
      if (item === "fails") throw new Error("failed");
      return item === "hangs" ? hang() : `${item} shared`;
    });
  });
});
afterEach(() => void vi.useRealTimers());

test("a lone call does not wait, and leaves no timer", async () => {
  expect([await call("a"), await call("b")]).toEqual(["a alone", "b alone"]);
  await vi.advanceTimersByTimeAsync(0);
  expect(vi.getTimerCount()).toBe(0);
});

test("a group has at most 256 calls", async () => {
  await Promise.all(Array.from({ length: 258 }, () => call("a")));
  expect(groups.map(({ items }) => items.length)).toEqual([256, 2]);
});

test("calls gather briefly behind a request that hangs, and can withdraw", async () => {
  void combiner.run("first", hang);
  await vi.advanceTimersByTimeAsync(1);
  const controller = new AbortController();
  const [a, withdrawn] = [call("a"), call("withdrawn", controller.signal)];
  controller.abort("enough");
  await expect(withdrawn).rejects.toBe("enough");
  await vi.advanceTimersByTimeAsync(1);
  const b = call("b");
  await vi.advanceTimersByTimeAsync(48);
  expect([await a, await b]).toEqual(["a shared", "b shared"]);
  expect(groups.map(({ items }) => items)).toEqual([["a", "b"]]);
});

test("a call whose share fails or stalls continues alone", async () => {
  const [stalled, failed, other] = [call("hangs"), call("fails"), call("a")];
  expect([await failed, await other]).toEqual(["fails alone", "a shared"]);
  await vi.advanceTimersByTimeAsync(1030);
  expect(await stalled).toBe("hangs alone");
});

test("a request is canceled only with the last of its calls", async () => {
  const controllers = [new AbortController(), new AbortController()];
  const calls = controllers.map(({ signal }) => call("hangs", signal));
  await vi.advanceTimersByTimeAsync(0);
  for (const [i, controller] of controllers.entries()) {
    expect(groups[0].signal.aborted).toBe(false);
    controller.abort(i);
    await expect(calls[i]).rejects.toBe(i);
    await vi.advanceTimersByTimeAsync(0);
  }
  expect(groups[0].signal.aborted).toBe(true);
});
