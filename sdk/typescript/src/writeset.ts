import { BALANCE_TYPE, applyAddition, balanceOf } from "./balance.js";
import { type ByteString, EMPTY, fromByteString, toBytes, toText } from "./base/bytes.js";
import { type KeyRange, compare, contains } from "./base/keyrange.js";
import { Version } from "./entry.js";
import { AddRejectedError, ConditionFailedError } from "./errors.js";
import { type Operation, newOperation } from "./operation.js";

/** What a transaction has done to a key: its last put or delete, and the adds after that. */
export interface Change {
  readonly key: ByteString;
  readonly write?: Operation;
  readonly adds?: readonly Operation[];
}

/** The buffered writes of a transaction. */
export class WriteSet {
  readonly changes = new Map<ByteString, Change>();
  /** In the order of their calls, which is that of the receipt's balances. */
  private readonly adds = new Set<Operation>();
  /** Changes whose adds were overwritten. Other writes may still rely on their bounds. */
  private readonly replaced: Change[] = [];

  record(op: Operation): void {
    const { key } = op;
    const { write, adds = [] } = this.changes.get(key) ?? {};
    // An earlier put or add leaves a live version.
    if (write?.op === "put" || adds.length > 0) op = { ...op, ifExists: false };
    this.changes.set(key, op.addition ? { key, write, adds: [...adds, op] } : { key, write: op });
    if (op.addition) this.adds.add(op);
    else if (adds.length > 0) {
      this.replaced.push({ key, write, adds });
      for (const add of adds) this.adds.delete(add);
    }
  }

  /**
   * Returns the keys that `toBatch` needs to have been read. A batch can delete only live keys, and
   * the state of a listed range decides whether a key in it exists.
   */
  keysToRead(ranges: readonly KeyRange[]): ByteString[] {
    const needed = [...this.changes.values()].filter(
      ({ key, write, adds }) =>
        write?.op === "delete" ||
        (adds?.[0].ifExists && ranges.some((range) => contains(range, key))),
    );
    return [...needed, ...this.replaced.filter(({ write }) => !write)].map(({ key }) => key);
  }

  /** Returns the writes with a condition for each read, or nothing if there is no write. */
  toBatch(reads: ReadonlyMap<ByteString, Version | null>): Operation[] {
    for (const change of this.replaced) applyChange(change, reads.get(change.key) ?? null);
    const ops = new Map<ByteString, Operation>();
    for (const { key, write } of this.changes.values())
      if (write && (write.op === "put" || reads.get(key))) ops.set(key, write);
    if (ops.size + this.adds.size === 0) return [];
    for (const [key, read] of reads) {
      checkExists(this.changes.get(key) ?? { key }, read);
      const condition = read ? { ifSeq: read.seq } : { ifAbsent: true };
      ops.set(key, {
        ...(ops.get(key) ?? newOperation("check", key, "", condition)),
        ...condition,
      });
    }
    // The condition of a read replaces that of an add.
    const adds = [...this.adds].map((op) => (reads.has(op.key) ? { ...op, ifExists: false } : op));
    return [...[...ops.values()].sort((a, b) => compare(a.key, b.key)), ...adds];
  }
}

/** Throws the ledger's error if an add requires a live version, but finds none. */
function checkExists({ key, write, adds }: Change, stored: Version | null): void {
  if (!adds?.[0].ifExists || (stored && write?.op !== "delete")) return;
  const message = `412 precondition_failed: ${JSON.stringify(toText(key))} does not exist`;
  throw new ConditionFailedError(message, { status: 412, code: "precondition_failed" });
}

/** Returns the version that follows from a change. It throws if an add would be rejected. */
export function applyChange({ key, write, adds }: Change, stored: Version | null): Version | null {
  const base = write ? (write.op === "put" ? versionOf(write) : null) : stored;
  if (!adds) return base;
  checkExists({ key, write, adds }, stored);
  let sum = base?.subjectId === undefined ? balanceOf(base?.value ?? "0") : "add_to_subject";
  for (const addition of adds.flatMap((op) => op.addition ?? [])) {
    const balance = typeof sum === "bigint" ? sum : undefined;
    sum = applyAddition(sum, addition);
    if (typeof sum === "bigint") continue;
    const message = `409 ${sum}: an add to ${JSON.stringify(toText(key))} fails in this transaction`;
    throw new AddRejectedError(message, {
      status: 409,
      code: sum,
      key: fromByteString(key),
      balance,
    });
  }
  return versionOf({ key, value: String(sum), contentType: BALANCE_TYPE });
}

function versionOf(put: Pick<Operation, "key" | "value" | "contentType" | "subject">): Version {
  const { key, value, contentType, subject: name } = put;
  const record = { key, contentType, seq: -1n, time: 0n, principal: EMPTY };
  const subject = name ? { id: "", erased: false, name } : undefined;
  return new Version({ record, subject }, toBytes(value).slice());
}
