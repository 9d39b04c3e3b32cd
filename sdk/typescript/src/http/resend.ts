// States the age of a resend, so that a node which has forgotten the idempotency key does not apply
// the write again: docs/reference/retries.md#late-resends.

/** How long the ledger remembers an idempotency key by default. */
const DEFAULT_RETENTION_SECONDS = 24 * 60 * 60;
/** Covers the time that a resend takes to reach the node. */
const MARGIN_SECONDS = 30;

/** A moment on both clocks. A suspension can stop one, and the other can be set back. */
export interface Instant {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export function readClocks(): Instant {
  return { wallMs: Date.now(), monotonicMs: performance.now() };
}

/** When a call's first attempt was sent, and the seconds of retention that it asked for, if any. */
export interface FirstAttempt {
  readonly sentAt: Instant;
  readonly retention: string | undefined;
}

/** Returns the end of the attempt's retention by the wall clock. */
export function endOfRetention({ sentAt, retention }: FirstAttempt): number {
  return sentAt.wallMs + Number(retention ?? DEFAULT_RETENTION_SECONDS) * 1000;
}

/** The values of `X-Scribe-Resend-Age` and `X-Scribe-Idempotency-Retention`. */
export interface Resend {
  age: string;
  retention?: string;
  isLate: boolean;
}

/** Describes a resend. `retention` has the seconds that the first attempt asked for, if it did. */
export function describeResend(first: Instant, now: Instant, retention?: string): Resend {
  const elapsedMs = Math.max(now.wallMs - first.wallMs, now.monotonicMs - first.monotonicMs, 0);
  const ageMs = Math.ceil(elapsedMs);
  const rememberedSeconds = Number(retention ?? DEFAULT_RETENTION_SECONDS);
  const isLate = ageMs >= (rememberedSeconds - MARGIN_SECONDS) * 1000;

  // A node that ignores the age rejects this suffix before it applies anything.
  const lateRetention = `${retention ?? ""};needs-age`;
  return { age: String(ageMs), retention: isLate ? lateRetention : retention, isLate };
}
