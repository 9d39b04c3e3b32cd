// Makes the rejection of a write final, or keeps its outcome unknown. The ledger counts the
// rejections of each idempotency key, and applies only an attempt that states the current count.

import { type ByteString, toText } from "./base/bytes.js";
import { RecentMap } from "./base/recent.js";
import { OutcomeUnknownError, ScribeError, ServerError } from "./errors.js";
import { settlesEarlier } from "./http/outcome.js";
import { type FirstAttempt, type Instant, endOfRetention } from "./http/resend.js";
import type { Tracking } from "./http/transport.js";
import { type Claim, type Send, type WriteKey, toWriteKey } from "./writes.js";

const REMEMBERED = 4096;
const MAX_RESENDS = 16;

/** The attempts of one write, or of all commits of one transaction. */
export interface Call {
  readonly key: WriteKey;
  readonly began: number;
  /** The count of rejections that the next attempt states. */
  rejections: number;
  /** When the first attempt was sent. */
  firstSent?: Instant;
  /** The first attempt of the failed call that this one repeats, while its retention runs. */
  readonly earlier: FirstAttempt | undefined;
  /** Set once an attempt has got a 5xx or has lost its connection. */
  needsKey?: boolean;
}

/** Runs the writes of a client, and remembers the recent ones that did not succeed. */
export class Calls {
  /** How the last call with each idempotency key ended. */
  private readonly endings = new RecentMap<ByteString, { rejections: number; isUnknown: boolean }>(
    REMEMBERED,
  );
  /** The calls whose error has their idempotency key. */
  private readonly offered = new RecentMap<ByteString, FirstAttempt>(REMEMBERED);

  /** Starts a call, before anything that can wait. Any later rejection of its key cancels it. */
  begin(idempotencyKey: string | undefined, overrides?: Partial<WriteKey>): Call {
    const key = { ...toWriteKey(idempotencyKey), ...overrides };
    const rejections = this.endings.get(key.idempotencyKey)?.rejections ?? 0;
    const offered = this.offered.get(key.idempotencyKey);
    const earlier = offered && Date.now() < endOfRetention(offered) ? offered : undefined;
    return { key, began: performance.now(), rejections, earlier };
  }

  /**
   * Gives the error of a call what the caller needs to repeat it. `briefRetention` is that of a
   * generated key. See docs/reference/retries.md#repeat-a-failed-call.
   */
  attachKey(error: unknown, call: Call, briefRetention: string): void {
    const { key, firstSent, needsKey } = call;
    if (!(error instanceof ScribeError) || !firstSent) return;
    const isUnknown = error instanceof OutcomeUnknownError;
    if (!isUnknown && !needsKey) return;

    const retention = key.isBrief ? briefRetention : undefined;
    const first = call.earlier ?? { sentAt: firstSent, retention };
    this.offered.set(key.idempotencyKey, first);

    const endMs = endOfRetention(first);
    const isForgotten = isUnknown && error.isForgotten;
    const repeatUntil = new Date(isForgotten ? Math.min(endMs, Date.now()) : endMs);
    Object.assign(error, { idempotencyKey: toText(key.idempotencyKey), repeatUntil });
  }

  /** Runs one write. After a rejection or a receipt, `body` may send it again as part of the same call. */
  async run(call: Call, send: Send, body: (send: Send) => Promise<Claim>): Promise<Claim> {
    const { key, began } = call;
    let isUnknown = false;
    let firstSent: Instant | undefined;
    const tracking: Tracking = {
      earlier: call.earlier,
      onSend: (sentAt) => {
        call.firstSent ??= sentAt;
        firstSent ??= sentAt;
      },
      onFailure: ({ failure, response, wasRepeated }, { outcome }) => {
        isUnknown ||= outcome !== "not_applied";
        call.needsKey ||= response ? response.status >= 500 || wasRepeated : failure !== "unsent";
      },
    };
    const sendCounted: Send = async (proofs) => {
      for (let resends = 0; ; resends++) {
        try {
          const claim = await send(proofs, { ...tracking, rejections: call.rejections });
          // A request after a receipt is a resend, which must state its age.
          tracking.wasUncertain = true;
          tracking.uncertainSince = firstSent;
          return claim;
        } catch (error) {
          if (!(error instanceof ServerError) || !error.rejections) throw error;
          const { count, ageMs } = error.rejections;
          if (error.code !== "attempt_cancelled") {
            // Continue from this rejection only if no other call was rejected meanwhile.
            if (count === call.rejections + 1) call.rejections = count;
            throw error;
          }
          if (resends === MAX_RESENDS) throw error;
          // A call that began after the rejection is a deliberate new attempt. The elapsed time
          // includes the response's delay, so another measurement may still show that.
          if (key.isGenerated || ageMs >= performance.now() - began) call.rejections = count;
        }
      }
    };
    try {
      const claim = await body(sendCounted);
      this.endings.delete(key.idempotencyKey);
      return claim;
    } catch (error) {
      isUnknown ||= error instanceof OutcomeUnknownError;
      if (error instanceof ServerError && error.rejections)
        this.endings.set(key.idempotencyKey, {
          rejections: error.rejections.count,
          isUnknown: false,
        });
      else if (error instanceof ServerError && settlesEarlier({ response: error }))
        this.endings.delete(key.idempotencyKey);
      else if (isUnknown)
        this.endings.set(key.idempotencyKey, { rejections: call.rejections, isUnknown });
      throw this.keepUnknown(key, error);
    }
  }

  /** Converts an error to an OutcomeUnknownError if an attempt with the key may be applied. */
  keepUnknown({ idempotencyKey }: WriteKey, error: unknown): unknown {
    const text = toText(idempotencyKey);
    const isConverted = error instanceof OutcomeUnknownError && error.idempotencyKey === text;
    return this.endings.get(idempotencyKey)?.isUnknown && !isConverted
      ? new OutcomeUnknownError(text, error)
      : error;
  }
}
