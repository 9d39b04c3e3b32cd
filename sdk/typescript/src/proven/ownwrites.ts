import type { ByteString } from "../base/bytes.js";
import { RecentMap } from "../base/recent.js";
import { check } from "../errors.js";
import type { Selector } from "../verify/record.js";

const REMEMBERED = 2048;

/** What a client knew before it first sent a write. */
export interface PendingWrite {
  idempotencyKey: string;
  /** The ledger had at least this many entries. */
  known: bigint;
  /** The era of the pin in which `known` holds. */
  era: number;
  /** The caller chose the key, so the ledger may honestly return an old receipt. */
  mayRepeat: boolean;
}

/**
 * What a client knows from its writes to one origin. Most receipts have no proof, so this only ever
 * makes the client reject more responses.
 */
export class OwnWrites {
  /** One more than the greatest seq in a receipt. */
  size = 0n;
  /** The latest time in a receipt. */
  time?: bigint;
  /** The proven name of the client's access key. */
  principal?: ByteString;
  private readonly idempotencyKeys = new RecentMap<bigint, string>(REMEMBERED);
  private readonly versions = new RecentMap<ByteString, bigint>(REMEMBERED);
  /** For generated keys of writes with an unknown outcome: what was known at first. */
  private readonly unsettled = new RecentMap<string, bigint>(REMEMBERED);

  constructor(private origins: readonly string[]) {}

  /** Records the ledger's origin, and reports whether the writes can have gone to it. */
  narrowTo(origin: string): boolean {
    if (!this.origins.includes(origin)) return false;
    if (this.origins.length > 1) this.origins = [origin];
    return true;
  }

  begin(idempotencyKey: string, known: bigint, era: number, mayRepeat: boolean): PendingWrite {
    const earlier = this.unsettled.get(idempotencyKey);
    return {
      idempotencyKey,
      known: earlier ?? known,
      era,
      mayRepeat: mayRepeat && earlier === undefined,
    };
  }

  /** Holds a retry of a write to the same standard as its first attempt. */
  markUnsettled({ idempotencyKey, known, mayRepeat }: PendingWrite): void {
    if (!mayRepeat) this.unsettled.set(idempotencyKey, known);
  }

  hasReceipt(seq: bigint): boolean {
    return this.idempotencyKeys.get(seq) !== undefined;
  }

  /** Reports whether entry `seq` can be the result of a write. */
  canClaim(write: PendingWrite, seq: bigint): boolean {
    const owner = seq < this.size ? this.idempotencyKeys.get(seq) : undefined;
    return owner === undefined
      ? seq >= write.known || write.mayRepeat
      : owner === write.idempotencyKey;
  }

  /** Remembers that a write has appended versions of `keys`, starting at the seq of a receipt. */
  record(
    write: PendingWrite,
    keys: readonly ByteString[],
    { seq: first, time }: { seq: bigint; time: bigint },
  ): void {
    if (time >= (this.time ?? time)) this.time = time;
    this.idempotencyKeys.set(first, write.idempotencyKey);
    let seq = first;
    for (const key of keys) {
      if (seq >= this.size || seq >= (this.versions.get(key) ?? 0n)) this.versions.set(key, seq);
      seq++;
    }
    if (seq > this.size) this.size = seq;
  }

  /** Returns a function that rejects a version older than the writes that are known now. */
  expect(key: ByteString, { seq, time }: Selector): (selected?: { seq: bigint }) => void {
    const own = this.versions.get(key);
    const applies = own !== undefined && time === undefined && own <= (seq ?? own);
    return (selected) => {
      check(
        !applies || (selected && selected.seq >= own),
        "the response omits a write for which the client has a receipt",
      );
    };
  }
}
