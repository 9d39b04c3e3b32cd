// Appends the stack of every verdict to the file in TEST_REJECTIONS, if that is set. Each line is
// "FILE:LINE CALLEE" for one call in dist. rejections.mjs reads the file.
import { appendFileSync } from "node:fs";
import * as errors from "../dist/errors.js";

const { RollbackError, ScribeError, StaleError, UnwitnessedError, VerificationError } = errors;
const VERDICTS = [VerificationError, RollbackError, StaleError, UnwitnessedError];
const FRAME = /^\s*at (?:async |new )?(\S+).*\/dist\/(\S+\.js:\d+):\d+\)?$/;

/** Reports whether the errors of a class reject a proof or a checkpoint. */
export function isVerdictClass(type) {
  return VERDICTS.some((verdict) => type === verdict || type.prototype instanceof verdict);
}

const recorded = new Set();

function record(log, error, className) {
  let callee = className;
  for (const frame of error.stack.split("\n")) {
    const [, caller, place] = FRAME.exec(frame) ?? [];
    if (place === undefined) continue;

    const call = `${place} ${callee}`;
    if (!recorded.has(call)) appendFileSync(log, `${call}\n`);
    recorded.add(call);
    callee = caller.split(".").at(-1);
  }
}

const log = process.env.TEST_REJECTIONS;
if (log) {
  // Every error of the SDK now passes through this constructor.
  class RecordedError extends Error {
    constructor(message, options) {
      super(message, options);
      if (isVerdictClass(new.target)) record(log, this, new.target.name);
    }
  }
  Object.setPrototypeOf(ScribeError, RecordedError);
}
