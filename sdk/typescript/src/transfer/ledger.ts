import type { Transport } from "../http/transport.js";
import type { Prover } from "../proven/prover.js";
import type { Reader } from "../reader.js";

/** The parts of a client that transfers use. */
export interface TransferLedger {
  transport: Transport;
  reader: Reader;
  prover?: Prover;
}

/** The result of one transfer or read, which fails independently of the others. */
export type Settled<T> = { value: T } | { error: unknown };

/** Returns the value of a result, or throws its error. */
export function unwrap<T>(settled: Settled<T>): T {
  if ("error" in settled) throw settled.error;
  return settled.value;
}
