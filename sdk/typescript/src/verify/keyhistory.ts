// Relates the signer of a saved file to the keys that a user has given, across key changes.

import type { Data } from "../base/bytes.js";
import { nowNanos } from "../base/time.js";
import { InconclusiveError, UnknownKeyError, check } from "../errors.js";
import { followChain, keysIn } from "./keychain.js";
import { type Keyring, MAX_CHANGES, follow, newKeyring, withGiven } from "./keyring.js";
import {
  type Checkpoint,
  type VerifierKeys,
  findSigners,
  isSigned,
  parseVerifiers,
  signersOf,
} from "./note.js";
import { parseState } from "./state.js";

/**
 * The key that has signed a checkpoint:
 *
 * - "given": a given key that is still valid.
 * - "successor": a valid key that a given key has endorsed, directly or through others.
 * - "retired": a given key or a successor that is no longer valid. If it has leaked, it can sign any
 *   history, so rely only on a file that you received before the key was retired.
 * - "predecessor": a key that the server lists as an earlier one. The file is NOT verified, because
 *   anyone can endorse a given key.
 */
export type Signer = "given" | "successor" | "retired" | "predecessor";

/** The keys of a ledger, as far as they follow from the given ones. It performs no I/O. */
export class KeyHistory {
  /** The keys that may sign now. */
  readonly valid: string[];
  /** The given keys and their successors that may no longer sign. */
  readonly retired: string[];

  private constructor(
    private readonly ring: Keyring,
    lineage: ReadonlySet<string>,
    private readonly changes: readonly string[],
    /** The newest checkpoint of the trust state. */
    readonly checkpoint?: Checkpoint,
  ) {
    const now = nowNanos();
    this.valid = ring.current.filter(({ until }) => !until || now < until).map(({ key }) => key);
    this.retired = [...lineage].filter((key) => !this.valid.includes(key));
  }

  /**
   * Follows `keys` through the content of a trust store, and through the `changes` in a response of
   * `/checkpoint/key/changes`, which need not be trusted.
   */
  static async of(
    keys: VerifierKeys,
    known: { state?: Data; changes?: readonly string[] } = {},
  ): Promise<KeyHistory> {
    const given = parseVerifiers(keys);
    const changes = known.changes?.slice(-MAX_CHANGES) ?? [];
    const state = known.state === undefined ? undefined : await parseState(known.state);
    const ring = await follow(await withGiven(state?.keys ?? newKeyring([]), given), changes);

    // A keyring drops a key that a change retires, so the changes are replayed one at a time.
    const lineage = new Set(given);
    let replayed: Keyring = { ...newKeyring(given), changes: ring.changes };
    for (const { note } of ring.changes) {
      replayed = await follow(replayed, [note]);
      for (const { key } of replayed.current) lineage.add(key);
    }
    return new KeyHistory(ring, lineage, changes, state?.pin);
  }

  /**
   * Calls `checkFile`, such as a call of `checkEvidence`, with the keys that may have signed a file.
   * It returns the result and its signer, or throws the error of the check. `named` is the key that
   * the file names, if any. Only that can reveal the ledger's first key, which no change need list.
   */
  async check<File extends { checkpoint: Checkpoint }>(
    checkFile: (keys: string[]) => Promise<File>,
    named?: string,
  ): Promise<{ file: File; signer: Signer }> {
    try {
      const file = await checkFile([...this.valid, ...this.retired]);
      return { file, signer: await this.findSigner(file.checkpoint) };
    } catch (error) {
      const listed = keysIn(this.changes).concat(named ?? []);
      if (!(error instanceof UnknownKeyError) || listed.length === 0) throw error;
      const file = await checkFile(listed).catch(() => undefined);
      if (!file || !(await this.isOfPredecessor(file.checkpoint, listed))) throw error;
      return { file, signer: "predecessor" };
    }
  }

  /** Names the signer of a checkpoint that a valid or a retired key has verified. */
  private async findSigner(signed: Checkpoint): Promise<Signer> {
    const given = this.valid.filter((key) => this.ring.given.includes(key));
    if (await isSigned(signed, given)) return "given";
    if (await isSigned(signed, this.valid)) return "successor";

    // The file's own chain may have later changes. A key in an overlap can endorse no other.
    const permanent = this.ring.current.filter(({ until }) => !until).map(({ key }) => key);
    const successors = await followChain(signed, permanent).catch(ignoreIfInconclusive);
    if (await isSigned(signed, successors)) return "successor";

    this.verifyPrecedesRetirement(signed);
    return "retired";
  }

  /** Rejects a retired key's checkpoint that is larger than one which only later keys have signed. */
  private verifyPrecedesRetirement({ origin, size }: Checkpoint): void {
    const remembered = this.checkpoint;
    if (remembered?.origin !== origin) return;
    const signers = signersOf(remembered.note);
    const hasSigned = (key: string) => signers.some((signer) => key.startsWith(signer + "+"));
    const isAfterRetirement = this.valid.some(hasSigned) && !this.retired.some(hasSigned);
    check(
      !isAfterRetirement || size <= remembered.size,
      `the checkpoint has ${size} entries, but its signing key was retired when the ledger had at most ${remembered.size}`,
    );
  }

  /** Reports whether the listed changes lead from the signer of a checkpoint to a valid key. */
  private async isOfPredecessor({ note }: Checkpoint, listed: string[]): Promise<boolean> {
    const { current } = await follow(newKeyring(await findSigners(note, listed)), this.changes);
    return current.some(({ key }) => this.valid.includes(key));
  }
}

function ignoreIfInconclusive(error: unknown): string[] {
  if (error instanceof InconclusiveError) return [];
  throw error;
}
