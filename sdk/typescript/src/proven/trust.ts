import { Mutex, sleep } from "../base/async.js";
import { type Data, decodeFile } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import type { Json } from "../base/json.js";
import { RecentMap } from "../base/recent.js";
import type { Hash } from "../base/sha256.js";
import { nowNanos } from "../base/time.js";
import {
  ClientTooOldError,
  InconclusiveError,
  type Loss,
  LostTailError,
  ProtocolError,
  ScribeError,
  TrustStoreError,
  UnavailableError,
  UnwitnessedError,
  check,
  hasCode,
  messageOf,
} from "../errors.js";
import { checkApplied } from "../http/problem.js";
import { linearizable } from "../http/stale.js";
import type { Context, Transport } from "../http/transport.js";
import {
  type Keyring,
  MAX_CHANGES,
  follow,
  isReplacedIn,
  knownKeys,
  leadsTo,
  mayBeOutdated,
  newKeyring,
  validKeys,
  verifyNotEnded,
  withGiven,
} from "../verify/keyring.js";
import {
  type Checkpoint,
  isSigned,
  parseCheckpoint,
  signersOf,
  verifySigned,
} from "../verify/note.js";
import { type Policy, findShortfall } from "../verify/policy.js";
import { MAX_STATE_BYTES, formatState, parseState } from "../verify/state.js";
import {
  type Hint,
  MAX_PROOF_BYTES,
  formerOrigin,
  inOrder,
  isNewer,
  verifyAcrossOrigins,
  verifySameTree,
} from "./lineage.js";
import { ROTATION_ATTEMPTS, RetiredSignerError, repeatIfRetired } from "./retired.js";
import type { TrustStore } from "./store.js";

/** The client and its store can each have a lost pin. */
const MAX_LOST_PINS = 3;
/** The checkpoint of everything that is committed. */
const CURRENT = "/checkpoint?current=1";
/** A ledger contacts its witnesses once per second, and by default waits 5 s for them. */
const COSIGN_POLLS = 40;
const COSIGN_INTERVAL_MS = 250;

/**
 * The trusted keys and the pin, which is the newest accepted checkpoint. All accepted checkpoints
 * are consistent with each other, and with the one in the store.
 */
export class Trust {
  pin?: Checkpoint;
  /** Increases whenever the pin is replaced by one that is not proven to be consistent with it. */
  private era = 0;
  private keys: Keyring;
  /** A checkpoint that a trusted key has signed after a rotation. It may be newer than the pin. */
  private ahead?: Checkpoint;
  private readonly accepted = new RecentMap<string, true>(32);
  /** Held while the keys or the pin change. */
  private readonly mutex = new Mutex();
  /** The signers of the checkpoint for which the key changes were last fetched. */
  private askedFor?: string;
  /** The content of the store that has been merged, or undefined before it is first read. */
  private merged?: { text?: string; audit?: Json };

  constructor(
    private readonly transport: Transport,
    private readonly given: readonly string[],
    private readonly store?: TrustStore,
    private readonly policy?: Policy,
  ) {
    this.keys = newKeyring(given);
  }

  /** The number of entries that are proven to exist. */
  get size(): bigint {
    return this.pin?.size ?? 0n;
  }

  /** Names the pin's history, if there is a pin. Proven entries remain valid until it changes. */
  get history(): string {
    return this.pin ? `${this.era} ${this.pin.origin}` : "";
  }

  /** Reports whether an earlier `history` and an accepted checkpoint are still those of the pin. */
  isCurrent(history: string, { origin }: Checkpoint): boolean {
    return (history ? history === this.history : this.era === 0) && origin === this.pin?.origin;
  }

  /** Reads the store, if that has not happened yet. Every call must begin with it. */
  async load(context: Context): Promise<void> {
    if (this.store && !this.merged) await this.mutex.run(() => this.merge(context), context.signal);
  }

  /** Verifies that a checkpoint is signed and consistent with the pin, and pins the newer one. */
  async accept(seen: Checkpoint, context: Context, hint?: Hint): Promise<void> {
    const shortfall = await this.verifyAndPin(seen, context, hint);
    if (shortfall) await this.awaitCosigned(seen, shortfall, context);
  }

  /** Returns a proof whose checkpoint has been accepted. After a rotation, it fetches another. */
  fetchAccepted<T extends { checkpoint: Checkpoint }>(fetch: () => Promise<T>, context: Context) {
    return repeatIfRetired(async () => {
      const proof = await fetch();
      await this.accept(proof.checkpoint, context);
      return proof;
    });
  }

  /** Accepts the checkpoint of a response to a request that has named the pin's size `since`. */
  acceptProof(p: { checkpoint: Checkpoint; consistency: Hash[] }, since: bigint, context: Context) {
    const hint = p.consistency.length > 0 ? { since, proof: p.consistency } : undefined;
    return this.accept(p.checkpoint, context, hint);
  }

  /** If a checkpoint does not meet the policy, it pins nothing and returns the reason. */
  private async verifyAndPin(seen: Checkpoint, context: Context, hint?: Hint) {
    if (this.accepted.get(seen.note)) return undefined;
    return this.mutex.run(async () => {
      while (!this.accepted.get(seen.note)) {
        await this.merge(context);
        await this.verifySignature(seen, context);
        const shortfall = this.policy && (await findShortfall(this.policy, seen));
        if (shortfall) return shortfall;
        await this.advance(seen, context, hint);
        if (await this.save(context)) this.accepted.set(seen.note, true);
      }
      return undefined;
    }, context.signal);
  }

  /** Waits until a checkpoint is a prefix of a published one that meets the policy. */
  private async awaitCosigned(seen: Checkpoint, shortfall: string, context: Context) {
    for (let polls = 0; polls < COSIGN_POLLS; polls++) {
      try {
        const published = await this.fetchCheckpoint("/checkpoint", context);
        if (published.size >= seen.size && !(await this.verifyAndPin(published, context)))
          return await this.verifyConsistent(seen, published, context);
      } catch (error) {
        if (!hasCode(error, "no_route")) throw error;
      }
      await sleep(COSIGN_INTERVAL_MS, context.signal);
    }
    throw new UnwitnessedError(seen.size, shortfall);
  }

  /** Applies the policy to a pin, which a client without that policy may have stored. */
  private async witnessed(pin: Checkpoint, context: Context): Promise<Checkpoint> {
    const shortfall =
      this.policy &&
      !this.accepted.get(pin.note) &&
      (await findShortfall({ ...this.policy, logs: [] }, pin));
    if (shortfall) await this.awaitCosigned(pin, shortfall, context);
    return pin;
  }

  /** Accepts a checkpoint of everything that is committed, and returns the pin. */
  async refresh(context: Context): Promise<Checkpoint> {
    const earlier = this.pin;
    const fetch = async () => ({ checkpoint: await this.fetchCheckpoint(CURRENT, context) });
    const { checkpoint: seen } = await this.fetchAccepted(fetch, context);
    // A ledger that was rolled back can present a checkpoint that has already been accepted.
    if (earlier?.origin === seen.origin && seen.size < earlier.size) {
      await verifySameTree(this.transport, earlier, seen, context);
    }
    return this.witnessed(this.pin ?? seen, context);
  }

  /** Returns a checkpoint without verifying it. */
  private async fetchCheckpoint(path: string, context: Context): Promise<Checkpoint> {
    const note = await this.transport.send({ path }, context, (exchange) => {
      checkApplied("current", exchange.response.headers);
      return exchange.bytes(MAX_PROOF_BYTES);
    });
    return parseCheckpoint(new TextDecoder().decode(note));
  }

  /** Replaces a pin whose entries were lost, and returns their range. */
  async acceptLoss(context: Context): Promise<Loss | null> {
    let loss: Loss | null = null;
    for (let replaced = 0; ; replaced++) {
      try {
        await this.load(context);
        await this.refresh(context);
        return loss;
      } catch (error) {
        if (!(error instanceof LostTailError) || replaced === MAX_LOST_PINS) throw error;
        if (!loss || error.loss.lastSeq > loss.lastSeq) loss = error.loss;
        await this.mutex.run(() => this.replacePin(error), context.signal);
      }
    }
  }

  /** The next accepted checkpoint overwrites a lost one in the store, with its audit progress. */
  private async replacePin({ pinnedNote, seenNote }: LostTailError): Promise<void> {
    if (this.pin?.note === pinnedNote) this.pin = parseCheckpoint(seenNote);
    this.era++;
    this.accepted.clear();
    const text = textOf(await this.store?.load());
    if (text && (await parseState(text)).pin.note === pinnedNote) this.merged = { text };
  }

  /** Returns an accepted checkpoint of at least `size` entries. */
  async cover(size: bigint, context: Context): Promise<Checkpoint> {
    if (this.pin && this.pin.size >= size) return this.witnessed(this.pin, context);
    const pin = await this.refresh(context);
    if (pin.size < size && context.stale) return this.cover(size, linearizable(context));
    check(pin.size >= size, "no signed checkpoint covers an entry that the server has shown");
    return pin;
  }

  /** Returns the keys that may sign a checkpoint now. */
  keysFor({ origin }: Checkpoint): string[] {
    return validKeys(this.keys, origin, nowNanos());
  }

  /** Verifies the signature of another note than a checkpoint, and follows key changes if needed. */
  async verifyStatement(signed: Checkpoint, name: string, context: Context): Promise<void> {
    if (await isSigned(signed, this.keysFor(signed))) return;
    await this.mutex.run(() => this.findSigner(signed, context), context.signal);
    if (await isSigned(signed, this.keysFor(signed))) return;
    check(await isSigned(signed, knownKeys(this.keys)), `no trusted key signed the ${name}`);
    throw new RetiredSignerError(
      `the ${name} is signed by a key that has since been retired; try again`,
    );
  }

  private async verifySignature(seen: Checkpoint, context: Context): Promise<void> {
    const valid = () => this.keysFor(seen);
    const [before, signers] = [this.keys, signersOf(seen.note).join()];
    const isTrusted = await isSigned(seen, valid());
    // A rotation overtakes all responses in flight. Only the first one needs the key changes.
    if (!isTrusted) await this.verifyNotOvertaken(seen, context);
    let changes: string[] = [];
    if (signers && (!isTrusted || (signers !== this.askedFor && mayBeOutdated(this.keys, seen)))) {
      try {
        changes = await this.findSigner(seen, context);
        this.askedFor = signers;
      } catch (error) {
        // A trusted signature stands without the changes, which a server could equally omit.
        if (!isTrusted || !(error instanceof ScribeError)) throw error;
      }
    }
    verifyNotEnded(this.keys, seen);
    if (isTrusted && this.keys === before) return;
    // The changes may also have retired a signer that was trusted.
    if (signers && !(await isSigned(seen, valid()))) {
      if (valid().some((key) => key.startsWith(seen.origin + "/"))) throw formerOrigin(seen);
      if (await isReplacedIn(this.keys, changes, seen.origin)) {
        throw new InconclusiveError(
          "no trusted key signed the checkpoint; the ledger reports that it was restored or has lost its signing key, so ask its operator for the current verifier key",
        );
      }
      // The pin moves only after the keys have changed.
      if (this.size <= seen.size && (await isSigned(seen, knownKeys(this.keys))))
        this.ahead = await this.fetchTrusted({ signal: context.signal });
      await this.verifyNotOvertaken(seen, context);
    }
    await verifySigned(seen, valid());
  }

  /** Throws an error if a retired key has signed a prefix of a trusted checkpoint. */
  private async verifyNotOvertaken(seen: Checkpoint, context: Context): Promise<void> {
    const newer = [this.pin, this.ahead].find(
      (c) => c?.origin === seen.origin && c.size > seen.size,
    );
    if (!newer || !(await isSigned(seen, knownKeys(this.keys)))) return;
    await verifySameTree(this.transport, newer, seen, context);
    throw new RetiredSignerError(
      `the checkpoint of ${seen.size} entries is signed by a key that has since been retired; try again, or use another node`,
    );
  }

  /** Returns the current checkpoint, if a trusted key has signed it. The caller holds the mutex. */
  private async fetchTrusted(context: Context): Promise<Checkpoint | undefined> {
    try {
      for (let attempt = 0; attempt < ROTATION_ATTEMPTS; attempt++) {
        const current = await this.fetchCheckpoint(CURRENT, context);
        if (!(await isSigned(current, this.keysFor(current)))) await this.followChanges(context);
        if (await isSigned(current, this.keysFor(current))) return current;
      }
    } catch (error) {
      const isUnanswered = error instanceof UnavailableError || error instanceof ProtocolError;
      if (isUnanswered || !(error instanceof ScribeError)) throw error;
    }
    return undefined;
  }

  /** Follows the key changes up to a note's signer, which a member that lags may not know yet. */
  private async findSigner(signed: Checkpoint, context: Context): Promise<string[]> {
    const changes = await this.followChanges(context);
    const mayLag = context.stale && !(await isSigned(signed, knownKeys(this.keys)));
    return mayLag ? this.followChanges(linearizable(context)) : changes;
  }

  private async followChanges(context: Context): Promise<string[]> {
    let notes: string[] = [];
    try {
      const body = await this.transport.get("/checkpoint/key/changes", context, MAX_STATE_BYTES);
      notes = Fields.parse(body).strings("changes");
    } catch (error) {
      if (!hasCode(error, "no_route")) throw error;
    }
    if (notes.length > MAX_CHANGES) throw new ProtocolError("the server sent too many key changes");
    this.setKeys(await follow(this.keys, notes));
    return notes;
  }

  private setKeys(keys: Keyring): void {
    if (keys !== this.keys) this.accepted.clear();
    this.keys = keys;
  }

  /** Verifies that a checkpoint is consistent with the pin, and pins the newer of the two. */
  private async advance(seen: Checkpoint, context: Context, hint?: Hint): Promise<void> {
    if (this.pin) await this.verifyConsistent(this.pin, seen, context, hint);
    if (!this.pin || isNewer(seen, this.pin)) this.pin = seen;
  }

  private async verifyConsistent(pin: Checkpoint, seen: Checkpoint, context: Context, hint?: Hint) {
    if (pin.origin === seen.origin) return verifySameTree(this.transport, pin, seen, context, hint);
    const isLinked =
      leadsTo(this.keys, pin.origin, seen.origin) || leadsTo(this.keys, seen.origin, pin.origin);
    const changes = isLinked ? [] : await this.followChanges(context);
    await verifyAcrossOrigins(this.transport, this.keys, changes, pin, seen, context);
  }

  /** Adopts what other clients have written to the store. */
  private async merge(context: Context): Promise<void> {
    const { store } = this;
    if (!store) return;
    const failed = (cause: unknown): never => {
      if (cause instanceof ClientTooOldError) throw cause;
      const remedy = "restore it, or remove it to trust the ledger's current state";
      throw new TrustStoreError(
        `cannot load the trust state ${store.name}: ${messageOf(cause)}; ${remedy}`,
        { cause },
      );
    };
    const text = await store.load().then(textOf).catch(failed);
    if (this.merged && text === this.merged.text) return;
    const state = text === undefined ? undefined : await parseState(text).catch(failed);
    if (state?.keys.current.length) {
      const own = this.keys.changes.map((change) => change.note);
      this.setKeys(await follow(await withGiven(state.keys, this.given), own));
    }
    if (this.keys.current.length === 0) {
      throw new TrustStoreError(
        `the trust state ${store.name} has no keys yet; set the option verify`,
      );
    }
    if (state) {
      const { pin } = this;
      // A pin whose signer turns out to be retired proves nothing.
      const isVoid = pin && pin.size > state.pin.size && !(await isSigned(pin, this.keysFor(pin)));
      if (pin && !isVoid) {
        const [older, newer] = inOrder(state.pin, pin);
        await this.verifyConsistent(older, newer, context);
        this.pin = newer;
      } else {
        if (pin) this.era++;
        this.pin = state.pin;
      }
    }
    this.merged = { text, audit: state?.audit };
  }

  /** Writes the state to the store. It reports false if another client has written first. */
  private async save({ signal }: Context): Promise<boolean> {
    const { store, merged, pin, keys } = this;
    if (!store || !merged || !pin) return true;
    const text = formatState({ pin, keys, audit: merged.audit });
    if (text === merged.text) return true;
    const outcome = { isSaved: false };
    try {
      await store.update((found) => {
        outcome.isSaved = textOf(found) === merged.text;
        return outcome.isSaved ? text : undefined;
      }, signal);
    } catch (cause) {
      signal?.throwIfAborted();
      throw new TrustStoreError(`cannot save the trust state ${store.name}: ${messageOf(cause)}`, {
        cause,
      });
    }
    if (outcome.isSaved) merged.text = text;
    return outcome.isSaved;
  }
}

function textOf(state: Data | undefined): string | undefined {
  return state === undefined ? undefined : decodeFile(state);
}
