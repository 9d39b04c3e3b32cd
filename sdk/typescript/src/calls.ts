// Makes the rejection of a write final, or keeps its outcome unknown. The ledger counts the
// rejections of each idempotency key, and applies only an attempt that states the current count.

import { type ByteString, toText } from "./base/bytes.js";
import { RecentMap } from "./base/recent.js";
import { OutcomeUnknownError, ServerError } from "./errors.js";
import type { Claim, Send, WriteKey } from "./writes.js";

const REMEMBERED = 4096;
const MAX_RESENDS = 4;

/** Runs the writes of a client, and remembers the recent ones that did not succeed. */
export class Calls {
  /** How the last call with each idempotency key ended. */
  private readonly endings = new RecentMap<ByteString, { rejections: number; isUnknown: boolean }>(
    REMEMBERED,
  );

  /** Runs one write. After a rejection, `body` may send it again as part of the same call. */
  async run(key: WriteKey, send: Send, body: (send: Send) => Promise<Claim>): Promise<Claim> {
    const began = performance.now();
    let rejections = this.endings.get(key.idempotencyKey)?.rejections ?? 0;
    let isUnknown = false;
    const onUncertain = () => (isUnknown = true);
    const sendCounted: Send = async (proofs) => {
      for (let resends = 0; ; resends++) {
        try {
          return await send(proofs, { rejections, onUncertain });
        } catch (error) {
          if (!(error instanceof ServerError) || !error.rejections) throw error;
          const { count, ageMs } = error.rejections;
          if (error.code !== "attempt_cancelled") {
            if (count === rejections + 1) rejections = count; // No other call was rejected meanwhile.
            throw error;
          }
          if (resends === MAX_RESENDS) throw error;
          // A call that began after the rejection is a deliberate new attempt. The elapsed time
          // includes the response's delay, so another measurement may still show that.
          if (key.isGenerated || ageMs >= performance.now() - began) rejections = count;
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
      else if (isUnknown) this.endings.set(key.idempotencyKey, { rejections, isUnknown });
      throw this.keepUnknown(key, error);
    }
  }

  /** Converts an error to an OutcomeUnknownError if an attempt with the key may be applied. */
  keepUnknown({ idempotencyKey }: WriteKey, error: unknown): unknown {
    return this.endings.get(idempotencyKey)?.isUnknown && !(error instanceof OutcomeUnknownError)
      ? new OutcomeUnknownError(toText(idempotencyKey), error)
      : error;
  }
}
