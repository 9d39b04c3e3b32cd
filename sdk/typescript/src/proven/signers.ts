// Verifies who has signed a note, and follows the ledger's key changes to find the signer.

import { Fields } from "../base/fields.js";
import { nowNanos } from "../base/time.js";
import {
  InconclusiveError,
  ProtocolError,
  ScribeError,
  UnavailableError,
  hasCode,
} from "../errors.js";
import { linearizable } from "../http/stale.js";
import type { Context, Transport } from "../http/transport.js";
import {
  type Keyring,
  MAX_CHANGES,
  follow,
  isReplacedIn,
  isRestoredSince,
  knownKeys,
  mayBeOutdated,
  newKeyring,
  validKeys,
  verifyNotEnded,
  withGiven,
} from "../verify/keyring.js";
import { type Checkpoint, isSigned, originOf, signersOf, verifySigned } from "../verify/note.js";
import { MAX_STATE_BYTES } from "../verify/state.js";
import { explainUntrusted, findOvertaking, needForKeyChanges } from "./acceptance.js";
import { CURRENT, fetchCheckpoint } from "./checkpoints.js";
import { formerOrigin, verifySameTree } from "./lineage.js";
import { isRetired } from "./reread.js";
import { ROTATION_ATTEMPTS, RetiredSignerError } from "./retired.js";

/** The unverified key changes that a server lists. */
export interface ChangeList {
  notes: string[];
  /** Indicates that the server is an archive reader, so it may lack the latest changes. */
  isArchive?: boolean;
}

/** The trusted keys. The caller must not run two methods concurrently that can change them. */
export class Signers {
  keys: Keyring;
  /** A checkpoint that a trusted key has signed after a rotation. It may be newer than the pin. */
  private ahead?: Checkpoint;
  /** The signers of the checkpoint for which the key changes were last fetched. */
  private askedFor?: string;
  /** The keys that have signed one of the client's pins. */
  private readonly pinSigners = new Set<string>();

  constructor(
    private readonly transport: Transport,
    private given: readonly string[],
    private readonly onChange: () => void,
  ) {
    this.keys = newKeyring(given);
  }

  /** Returns the keys that may sign a checkpoint now. */
  keysFor({ origin }: Checkpoint): string[] {
    return validKeys(this.keys, origin, nowNanos());
  }

  /** Reports whether a key that is valid now has signed a note. */
  isTrusted(signed: Checkpoint): Promise<boolean> {
    return isSigned(signed, this.keysFor(signed));
  }

  /** Reports whether a key that is or was trusted has signed a note. */
  isKnown(signed: Checkpoint): Promise<boolean> {
    return isSigned(signed, knownKeys(this.keys));
  }

  /** Verifies that a trusted key has signed a checkpoint. It may change the keys. */
  async verify(seen: Checkpoint, pin: Checkpoint | undefined, context: Context): Promise<void> {
    const keysBefore = this.keys;
    const signers = signersOf(seen.note).join();
    const hasSignatures = signers !== "";
    const isTrusted = await this.isTrusted(seen);
    // A rotation overtakes all responses in flight. Only the first one needs the key changes.
    if (!isTrusted) await this.verifyNotOvertaken(seen, pin, context);

    const need = needForKeyChanges({
      hasSignatures,
      isTrusted,
      suggestsRotation: mayBeOutdated(this.keys, seen),
      hasAskedAboutSigners: signers === this.askedFor,
    });
    let changes: ChangeList = { notes: [] };
    if (need !== "none") {
      try {
        changes = await this.findSigner(seen, context);
        this.askedFor = signers;
      } catch (error) {
        if (need === "required" || !(error instanceof ScribeError)) throw error;
      }
    }
    verifyNotEnded(this.keys, seen);
    if (isTrusted && this.keys === keysBefore) return;

    // The changes may have introduced the signer, or retired one that was trusted.
    if (hasSignatures && !(await this.isTrusted(seen))) {
      await this.throwIfExcusable(seen, pin, changes, context);
    }
    await verifySigned(seen, this.keysFor(seen));
  }

  /** Follows the key changes up to a note's signer, which a member that lags may not know yet. */
  async findSigner(signed: Checkpoint, context: Context): Promise<ChangeList> {
    const changes = await this.followChanges(context);
    const mayLag = context.stale && !(await this.isKnown(signed));
    return mayLag ? this.followChanges(linearizable(context)) : changes;
  }

  /** Applies the ledger's valid key changes, and returns all that it lists. */
  async followChanges(context: Context): Promise<ChangeList> {
    let notes: string[] = [];
    let isArchive = false;
    try {
      const body = await this.transport.get("/checkpoint/key/changes", context, MAX_STATE_BYTES);
      const fields = Fields.parse(body);
      notes = fields.strings("changes");
      isArchive = fields.has("archive") && fields.boolean("archive");
    } catch (error) {
      if (!hasCode(error, "no_route")) throw error;
    }
    if (notes.length > MAX_CHANGES) throw new ProtocolError("the server sent too many key changes");
    this.setKeys(await follow(this.keys, notes));
    return { notes, isArchive };
  }

  /** Continues from the keys of a trust store, with the changes that this client has seen. */
  async adopt(stored: Keyring): Promise<void> {
    const own = this.keys.changes.map((change) => change.note);
    this.setKeys(await follow(await withGiven(stored, this.given), own));
  }

  /** Must precede a change of the pin, so that a key file cannot revive its signers. */
  async rememberSigners(pin: Checkpoint | undefined): Promise<void> {
    for (const { key } of this.keys.current) {
      if (pin && !this.pinSigners.has(key) && (await isSigned(pin, [key])))
        this.pinSigners.add(key);
    }
  }

  /** Continues from the keys that the user gives now, except for the retired ones. */
  async replaceGiven(reread: readonly string[], pin: Checkpoint | undefined): Promise<void> {
    await this.rememberSigners(pin);
    const given: string[] = [];
    for (const key of reread) {
      if (!pin || !(await this.revives(key, pin))) given.push(key);
    }
    if (given.length === 0) return;
    this.given = given;
    this.setKeys(await withGiven(this.keys, given));
  }

  /** Reports whether a given key is retired, or the known changes lead to a retired one. */
  private async revives(given: string, pin: Checkpoint): Promise<boolean> {
    if (this.given.includes(given)) return false;
    const successors = await withGiven({ ...this.keys, given: [] }, [given]);
    for (const { key } of successors.current) {
      const hasSignedPin = await isSigned(pin, [key]);
      const isTrusted = this.keys.current.some((trusted) => trusted.key === key);
      const wasReplaced = this.pinSigners.has(key) && !isTrusted;
      const facts = { origin: originOf(key), hasSignedPin, wasReplaced };
      if (isRetired(facts, pin.origin)) return true;
    }
    return false;
  }

  private setKeys(keys: Keyring): void {
    if (keys !== this.keys) this.onChange();
    if (isRestoredSince(keys, this.keys)) this.transport.generations.forget();
    this.keys = keys;
  }

  /** Throws an InconclusiveError if an honest ledger could have sent an untrusted checkpoint. */
  private async throwIfExcusable(
    seen: Checkpoint,
    pin: Checkpoint | undefined,
    changes: ChangeList,
    context: Context,
  ): Promise<void> {
    const reason = explainUntrusted({
      origin: seen.origin,
      validKeys: this.keysFor(seen),
      isReportedReplaced: await isReplacedIn(this.keys, changes.notes, seen.origin),
      isArchiveOfUnknownKey: !!changes.isArchive && !(await this.isKnown(seen)),
    });
    if (reason === "formerOrigin") throw formerOrigin(seen);
    if (reason === "replaced") {
      throw new InconclusiveError(
        "no trusted key signed the checkpoint; the ledger reports that it was restored or has lost its signing key, so ask its operator for the current verifier key",
      );
    }
    if (reason === "archiveMayPredate") {
      throw new InconclusiveError(
        "the archive's checkpoint is NOT verified: its signer may be an earlier key of the ledger, or a forger's; retry once the archive is published again, or ask the ledger's operator for that key",
      );
    }
    // The client may have just learned that the signer is retired. The pin moves only after the
    // keys have changed, so it takes a newer checkpoint to show that `seen` predates the rotation.
    const isPinBehind = !pin || pin.size <= seen.size;
    if (isPinBehind && (await this.isKnown(seen))) {
      this.ahead = await this.fetchTrusted({ signal: context.signal });
    }
    await this.verifyNotOvertaken(seen, pin, context);
  }

  /** Throws an error if a retired key has signed a prefix of a trusted checkpoint. */
  private async verifyNotOvertaken(
    seen: Checkpoint,
    pin: Checkpoint | undefined,
    context: Context,
  ): Promise<void> {
    const newer = findOvertaking(seen, [pin, this.ahead]);
    if (!newer || !(await this.isKnown(seen))) return;
    await verifySameTree(this.transport, newer, seen, context);
    throw new RetiredSignerError(
      `the checkpoint of ${seen.size} entries is signed by a key that has since been retired; try again, or use another node`,
    );
  }

  /** Returns the current checkpoint, if a trusted key has signed it. */
  private async fetchTrusted(context: Context): Promise<Checkpoint | undefined> {
    try {
      for (let attempt = 0; attempt < ROTATION_ATTEMPTS; attempt++) {
        const current = await fetchCheckpoint(this.transport, CURRENT, context);
        if (!(await this.isTrusted(current))) await this.followChanges(context);
        if (await this.isTrusted(current)) return current;
      }
    } catch (error) {
      // An outage must not make an honest checkpoint look forged. A refusal excuses nothing.
      const isUnanswered = error instanceof UnavailableError || error instanceof ProtocolError;
      if (isUnanswered || !(error instanceof ScribeError)) throw error;
    }
    return undefined;
  }
}
