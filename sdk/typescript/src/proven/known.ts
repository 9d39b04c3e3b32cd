import { RollbackError } from "../errors.js";
import { linearizable } from "../http/stale.js";
import type { Context } from "../http/transport.js";
import type { Checkpoint } from "../verify/note.js";
import { OwnWrites } from "./ownwrites.js";
import { max, min } from "./records.js";
import type { Trust } from "./trust.js";

/** The entries that the client knows to exist. No current read may omit them. */
export class KnownEntries {
  private ownWrites: OwnWrites;

  constructor(
    private readonly trust: Pick<Trust, "pin" | "size" | "refresh">,
    origins: readonly string[],
  ) {
    this.ownWrites = new OwnWrites(origins);
  }

  /** The client's writes. A failover or restore changes the origin, and may reassign their seqs. */
  get own(): OwnWrites {
    const origin = this.trust.pin?.origin;
    if (origin && !this.ownWrites.narrowTo(origin)) this.ownWrites = new OwnWrites([origin]);
    return this.ownWrites;
  }

  /** The number of entries that exist according to checkpoints and the client's receipts. */
  get size(): bigint {
    return max(this.trust.size, this.own.size);
  }

  /** Returns a checkpoint of everything that is committed, including the client's own writes. */
  async currentCheckpoint(context: Context): Promise<Checkpoint> {
    const known = this.size;
    const pin = await this.trust.refresh(context);
    if (pin.size < min(known, this.size)) {
      if (context.stale) return this.currentCheckpoint(linearizable(context));
      throw new RollbackError("the checkpoint omits a write for which the client has a receipt");
    }
    return pin;
  }
}
