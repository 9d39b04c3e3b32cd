import { useEffect, useRef, useState } from "preact/hooks";

const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 30_000;

/** The state of a load. After a failed refresh, it has both the error and the previous value. */
export interface Loaded<T> {
  value?: T;
  error?: unknown;
  reload(): void;
}

/**
 * Calls `load` whenever `inputs` change, and aborts the previous call. With `everyMs`, it repeats
 * the call that long after each result, while the tab is visible. A result is never returned for
 * other inputs than its own.
 */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: unknown[],
  everyMs?: number,
): Loaded<T> {
  const [state, setState] = useState<{ inputs: unknown[]; value?: T; error?: unknown }>();
  const [reloads, setReloads] = useState(0);
  const isCurrent = (s: typeof state) => s?.inputs.every((v, i) => Object.is(v, inputs[i]));

  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    void (async () => {
      do {
        try {
          const value = await load(signal);
          if (!signal.aborted) setState({ inputs, value });
        } catch (error) {
          if (!signal.aborted) setState((s) => ({ ...(isCurrent(s) && s), inputs, error }));
        }
        if (everyMs) await pause(everyMs);
      } while (everyMs && !signal.aborted);
    })();
    return () => abort.abort();
  }, [...inputs, reloads]);

  const { value, error } = (isCurrent(state) && state) || {};
  return { value, error, reload: () => setReloads((n) => n + 1) };
}

/**
 * Reloads after each result while `isPending` is set, and the tab is visible. The pauses grow, because a
 * state can be pending for days.
 */
export function useReloadWhile(
  isPending: boolean,
  { value, error, reload }: Loaded<unknown>,
): void {
  const pauseMs = useRef(FIRST_PAUSE_MS);
  useEffect(() => {
    if (!isPending) {
      pauseMs.current = FIRST_PAUSE_MS;
      return;
    }
    let isCancelled = false;
    void pause(pauseMs.current).then(() => {
      if (isCancelled) return;
      pauseMs.current = Math.min(pauseMs.current * 1.5, LONGEST_PAUSE_MS);
      reload();
    });
    return () => {
      isCancelled = true;
    };
  }, [isPending, value, error]);
}

/** Waits for `ms`, and then until the tab is visible. */
async function pause(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
  while (document.hidden) {
    await new Promise((resolve) => addEventListener("visibilitychange", resolve, { once: true }));
  }
}
