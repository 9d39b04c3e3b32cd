// Shared state after the host has abandoned a call. Clearing the timers simulates that.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Mutex } from "../dist/base/async.js";
import { acquireLease } from "../dist/base/lease.js";
import { Combiner } from "../dist/transfer/combiner.js";

const hang = () => new Promise<string>(() => undefined);
const delay = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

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

test("a slow task keeps the mutex while other leases come and go", async () => {
  const mutex = new Mutex();
  const next = vi.fn(() => Promise.resolve());
  void mutex.run(() => delay(3100));
  void mutex.run(next);
  for (let i = 0; i < 100; i++) {
    void new Mutex().run(() => delay(150));
    await vi.advanceTimersByTimeAsync(30);
  }
  expect(next).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(200);
  expect(next).toHaveBeenCalledOnce();
});

test("a task keeps the mutex although the event loop was blocked", async () => {
  vi.useRealTimers();
  const mutex = new Mutex();
  const events: string[] = [];
  const first = mutex.run(async () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500);
    await delay(1); // The overdue renewals run before this.
    events.push("first");
  });
  await Promise.all([first, mutex.run(() => Promise.resolve(events.push("second")))]);
  expect(events).toEqual(["first", "second"]);
});

test("calls that share a slow request do not send their own, and leave no timer", async () => {
  const share = (items: string[]) => items.map((item) => delay(950).then(() => item));
  const combiner = new Combiner(share);
  const sendAlone = vi.fn(hang);
  const results = Promise.all([combiner.run("a", sendAlone), combiner.run("b", sendAlone)]);
  await vi.advanceTimersByTimeAsync(951);
  expect(await results).toEqual(["a", "b"]);
  expect(sendAlone).not.toHaveBeenCalled();
  expect(vi.getTimerCount()).toBe(0);
});

test("a long queue renews its leases less often, and none of them expires", async () => {
  // A later restoreAllMocks would undo a spy again, and leave the fake timer in place for all files.
  const fakeTimer = globalThis.setTimeout;
  const setTimer = vi.fn(fakeTimer);
  Object.assign(globalThis, { setTimeout: setTimer });
  const queue = Array.from({ length: 20_000 }, () => acquireLease(() => undefined));
  const release = vi.fn();
  const endLast = acquireLease(release);
  const perSecond = setTimer.mock.calls.reduce((sum, [, ms]) => sum + 1000 / Number(ms), 0);
  globalThis.setTimeout = fakeTimer;
  for (const end of queue) end();
  expect(perSecond).toBeLessThan(50_000);

  // This lease drives the rounds at the full rate while the last one's long timer is pending.
  const endOther = acquireLease(() => undefined);
  await vi.advanceTimersByTimeAsync(5000);
  expect(release).not.toHaveBeenCalled();
  endOther();
  endLast();
});
