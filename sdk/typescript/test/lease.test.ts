// Shared state after the host has abandoned a call. Clearing the timers simulates that.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Mutex } from "../dist/base/async.js";
import { Combiner } from "../dist/transfer/combiner.js";

const hang = () => new Promise<string>(() => undefined);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("a slow task keeps the mutex", async () => {
  const mutex = new Mutex();
  const next = vi.fn(hang);
  void mutex.run(hang);
  void mutex.run(next);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(next).not.toHaveBeenCalled();
});

test("callers that give up early still free a mutex whose holder was abandoned", async () => {
  const mutex = new Mutex();
  void mutex.run(hang);
  await vi.advanceTimersByTimeAsync(0);
  vi.clearAllTimers();
  const task = vi.fn(() => Promise.resolve());
  for (let i = 0; i < 12; i++) {
    const controller = new AbortController();
    mutex.run(task, controller.signal).catch(() => undefined);
    await vi.advanceTimersByTimeAsync(150);
    controller.abort();
  }
  expect(task).toHaveBeenCalled();
  expect(mutex.isHeld).toBe(false);
});

test("a later group does not send the item of a call that was abandoned in the queue", async () => {
  const share = vi.fn((items: string[]) => items.map((item) => Promise.resolve(item)));
  const combiner = new Combiner(share);
  void combiner.run("in flight", hang);
  await vi.advanceTimersByTimeAsync(1);
  void combiner.run("queued", hang);
  await vi.advanceTimersByTimeAsync(1);
  vi.clearAllTimers();
  const later = Promise.all([combiner.run("a", hang), combiner.run("b", hang)]);
  await vi.advanceTimersByTimeAsync(1000);
  expect(share.mock.calls.map(([items]) => items)).toEqual([["a", "b"]]);
  expect(await later).toEqual(["a", "b"]);
});
