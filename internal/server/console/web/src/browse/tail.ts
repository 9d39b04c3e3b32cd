// The live tail. It receives every entry without its value, but proves and keeps only the newest,
// so that its cost does not grow with the rate of writes.

import { UnavailableError } from "scribe-ledger";
import { type Ledger, lacksSigner } from "../verify/ledger.js";
import type { Query } from "./query.js";
import { type Row, isOwnRecord, proveRows, proveRun } from "./rows.js";

export const MAX_ROWS = 100;
/** The most entries that one round proves, and the pause between rounds. */
const ROUND_ROWS = 50;
const ROUND_MS = 250;
/** The pause after a round that has skipped entries. It leaves time to read, and to receive. */
const BUSY_ROUND_MS = 1000;
const RETRY_MS = 1000;
/** How long the watch may occupy the page before it lets input through. */
const SLICE_MS = 8;
/** After this many entries in a row that are late by MAX_LAG_MS, the tail jumps to the present. */
const MAX_LATE_ENTRIES = 10_000;
const MAX_LAG_MS = 5000;

/** An entry, with the number of entries just before it that are not shown. */
export interface TailRow extends Row {
  /** It is Infinity if the tail did not even receive them. */
  skipped: number;
}

export interface TailState {
  status: "connecting" | "live" | "reconnecting";
  /** The newest first. */
  rows: TailRow[];
  received: number;
  skipped: number;
  /** How often the tail has jumped to the present. */
  jumps: number;
  error?: unknown;
}

export class Tail {
  state: TailState = { status: "connecting", rows: [], received: 0, skipped: 0, jumps: 0 };
  /** The entries that await their proof, oldest first. */
  private pending: { entry: Row; skipped: number }[] = [];
  /** Where the watch continues. */
  private cursor: { from?: bigint; after?: string } = {};
  private received = 0;
  private leastLag = Infinity;
  private hasJumped = false;

  constructor(
    private readonly ledger: Ledger,
    private readonly query: Query,
    private readonly onChange: () => void,
  ) {}

  /** Follows the ledger until the returned function is called. It can then be started again. */
  start(): () => void {
    const abort = new AbortController();
    const { signal } = abort;
    this.update({ status: "connecting", error: undefined });
    Promise.all([
      this.repeat(() => this.receive(signal), signal),
      this.repeat(() => this.prove(signal), signal),
    ]).catch((error: unknown) => {
      if (signal.aborted) return;
      abort.abort();
      this.ledger.report(error);
      this.update({ error });
    });
    return () => abort.abort();
  }

  /** Repeats a step, also during an outage. Any other failure ends the tail. */
  private async repeat(step: () => Promise<void>, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await step();
        await sleep(ROUND_MS);
      } catch (error) {
        if (!(error instanceof UnavailableError) || lacksSigner(error)) throw error;
        this.update({ status: "reconnecting" });
        await sleep(RETRY_MS);
      }
    }
  }

  /** Receives entries until the watch is interrupted, or has fallen behind. */
  private async receive(signal: AbortSignal): Promise<void> {
    const { plain, verified } = this.ledger;
    const { prefix, filter, op } = this.query;
    // This also shows that the node serves again after an outage.
    const size = (await verified?.checkpoint({ signal }))?.size;
    if (this.cursor.after === undefined) this.cursor.from ??= size;
    this.update({ status: "live" });
    const onInterrupt = (cause: unknown) => {
      throw new UnavailableError("the watch was interrupted", { cause });
    };
    const options = { prefix, filter, op, ...this.cursor, keysOnly: true, onInterrupt, signal };
    let [sliceEnd, late] = [0, 0];
    for await (const entry of plain.watch(options)) {
      this.cursor = { after: entry.position };
      if (!isOwnRecord(entry)) this.enqueue(entry);
      // Comparing with the least lag so far makes the two clocks' difference irrelevant.
      const lag = Date.now() - Date.parse(entry.time);
      this.leastLag = Math.min(this.leastLag, lag);
      late = lag - this.leastLag > MAX_LAG_MS ? late + 1 : 0;
      if (late === MAX_LATE_ENTRIES) {
        [this.cursor, this.hasJumped] = [{}, true];
        this.update({ jumps: this.state.jumps + 1 });
        return;
      }
      if (performance.now() > sliceEnd) {
        await nextTask();
        sliceEnd = performance.now() + SLICE_MS;
      }
    }
  }

  private enqueue(entry: Row): void {
    this.received++;
    this.pending.push({ entry, skipped: this.hasJumped ? Infinity : 0 });
    this.hasJumped = false;
    this.trimPending();
  }

  private trimPending(): void {
    const { pending } = this;
    for (; pending.length > ROUND_ROWS; pending.shift()) {
      pending[1].skipped += pending[0].skipped + 1;
    }
  }

  /** Proves the pending entries, and then shows them. */
  private async prove(signal: AbortSignal): Promise<void> {
    const { ledger, query, received } = this;
    const round = this.pending.splice(0);
    if (round.length === 0) return;
    const listed = round.map(({ entry }) => entry);
    try {
      const isRun = !query.filter && !query.op && !round.slice(1).some((row) => row.skipped);
      const proven = await (isRun
        ? proveRun(ledger, query.prefix, listed, signal)
        : proveRows(ledger, listed, signal));
      signal.throwIfAborted();
      const fresh = proven.map((row, i) => ({ ...row, skipped: round[i].skipped })).reverse();
      this.update({
        status: "live",
        rows: [...fresh, ...this.state.rows].slice(0, MAX_ROWS),
        received,
        skipped: this.state.skipped + received - this.state.received - fresh.length,
      });
    } catch (error) {
      this.pending.unshift(...round);
      this.trimPending();
      throw error;
    }
    if (round[0].skipped > 0) await sleep(BUSY_ROUND_MS - ROUND_MS);
  }

  private update(changes: Partial<TailState>): void {
    this.state = { ...this.state, ...changes };
    this.onChange();
  }
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Lets the browser handle input. Unlike a timer, it has no minimum delay. */
function nextTask(): Promise<unknown> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(null);
  }).finally(() => port1.close());
}
