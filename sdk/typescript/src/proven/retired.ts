// A rotation can retire the signer of a response that is in flight. The client then asks again.

import { StaleError } from "../errors.js";

/** How often a request is sent if rotations keep overtaking its response. */
export const ROTATION_ATTEMPTS = 3;

export class RetiredSignerError extends StaleError {}

/** Runs a step that fetches and verifies a response, and repeats it if the signer is retired. */
export async function repeatIfRetired<T>(step: () => Promise<T>): Promise<T> {
  for (let attempt = 1; attempt < ROTATION_ATTEMPTS; attempt++) {
    try {
      return await step();
    } catch (error) {
      ignoreIfRetired(error);
    }
  }
  return step();
}

/** Treats a proof as missing if its signer is retired, and throws any other error. */
export function ignoreIfRetired(error: unknown): undefined {
  if (!(error instanceof RetiredSignerError)) throw error;
}
