// Keeps signed answers for an audit: docs/reference/format/audit.md.

import { ScribeError, messageOf } from "../errors.js";
import type { ClientOptions } from "../options.js";

// Why a log stays empty.
export const UNLIMITED =
  "without an access key that has prefixes, reads get full proofs, which need no audit; set signedAnswers to get signed answers instead";
const SAMPLE = "the sample has included no answer; raise answerSample";
const UNUSED = "no result rested on a signed answer";

/** A smaller sample gets a warning while the log is empty. */
const MIN_QUIET_SAMPLE = 0.001;

/**
 * An audit of an empty log finds nothing, so the log warns once if it is likely to stay empty.
 * Without the option `answerLog`, its methods do nothing.
 */
export class AnswerLog {
  private readonly options: Pick<ClientOptions, "answerLog" | "answerSample">;
  private hasKept = false;
  private hasSkipped = false;
  private hasWarned = false;

  constructor(
    { answerLog, answerSample }: ClientOptions,
    private readonly warn: (text: string) => void,
  ) {
    this.options = { answerLog, answerSample };
  }

  /** Logs an answer if it is in the sample, which the server must not be able to predict. */
  async keep(statement: string, signatures: string): Promise<void> {
    const { answerLog, answerSample = 1 } = this.options;
    if (!answerLog) return;
    if (crypto.getRandomValues(new Uint32Array(1))[0] >= answerSample * 2 ** 32) {
      this.hasSkipped = true;
      if (answerSample < MIN_QUIET_SAMPLE) this.warnIfEmpty(SAMPLE);
      return;
    }
    this.hasKept = true;
    try {
      const line = { format: "scribe-answer-v1", statement: btoa(statement), signatures };
      await answerLog(JSON.stringify(line) + "\n");
    } catch (cause) {
      throw new ScribeError(`cannot keep signed answers: ${messageOf(cause)}`, { cause });
    }
  }

  /** Warns if the log has stayed empty. */
  finish(): void {
    this.warnIfEmpty(this.hasSkipped ? SAMPLE : UNUSED);
  }

  warnIfEmpty(reason: string): void {
    if (!this.options.answerLog || this.hasKept || this.hasWarned) return;
    this.hasWarned = true;
    this.warn(`answerLog has kept nothing: ${reason}`);
  }
}
