// Accepts checkpoints. A checkpoint becomes the pin in these steps, any of which can reject it:
//
//  1. The client merges what other clients have saved in the trust store (storedtrust.ts).
//  2. A trusted key has signed it, possibly after a rotation (signers.ts).
//  3. It has the cosignatures that the policy requires.
//  4. It is consistent with the pin, also across a restore or a failover (lineage.ts).
//
// If a step rejects it, the client rereads its key file and tries once more. Only the user can let
// it continue after pinned entries are lost: with `acceptLoss`, or by accepting the loss in the store.

import { Mutex, sleep } from "../base/async.js";
import { RecentMap } from "../base/recent.js";
import {
  InconclusiveError,
  type Loss,
  LostTailError,
  RollbackError,
  TrustStoreError,
  UnwitnessedError,
  check,
  hasCode,
} from "../errors.js";
import { linearizable } from "../http/stale.js";
import { isDistrust } from "../http/suspects.js";
import type { Context, Transport } from "../http/transport.js";
import { leadsTo } from "../verify/keyring.js";
import {
  type Checkpoint,
  type VerifierKeySource,
  originOf,
  parseCheckpoint,
  parseVerifiers,
} from "../verify/note.js";
import { descends } from "../verify/origin.js";
import { type Policy, findShortfall } from "../verify/policy.js";
import type { TrustState } from "../verify/state.js";
import type { StateProof } from "../verify/stateproof/codec.js";
import { inOrder, isNewer } from "./acceptance.js";
import { CURRENT, PUBLISHED, checkCovered, fetchCheckpoint } from "./checkpoints.js";
import { KeyChains } from "./keychains.js";
import { type Hint, canLink, verifyAcrossOrigins, verifySameTree } from "./lineage.js";
import { isPutBack, judgeStoredPin } from "./reread.js";
import { RetiredSignerError, ignoreIfRetired, repeatIfRetired } from "./retired.js";
import { findSharedPath, publishHashes } from "./sharedhashes.js";
import { Signers } from "./signers.js";
import type { TrustStore } from "./store.js";
import { type StoreContent, StoredTrust } from "./storedtrust.js";

/** The client and its store can each have a lost pin. */
const MAX_LOST_PINS = 3;
/** A ledger contacts its witnesses once per second, and by default waits 5 s for them. */
const COSIGN_POLLS = 40;
const COSIGN_INTERVAL_MS = 250;

/**
 * The trusted keys and the pin, which is the newest accepted checkpoint. All accepted checkpoints
 * are consistent with each other, and with the one in the store.
 */
export class Trust {
  pin?: Checkpoint;
  readonly chains: KeyChains;
  /** Increases whenever the pin is replaced by one that is not proven to be consistent with it. */
  era = 0;
  /** The user has accepted the loss of any entries that precede these origins. */
  private losses: readonly string[] = [];
  /** How often `reread` has begun. */
  private rereads = 0;
  /** The notes of recent checkpoints that have passed all steps under the current keys. */
  private readonly accepted = new RecentMap<string, true>(32);
  /** Held while the keys or the pin change. */
  private readonly mutex: Mutex;
  private readonly signers: Signers;
  private readonly stored?: StoredTrust;

  constructor(
    private readonly transport: Transport,
    given: readonly string[],
    store?: TrustStore,
    private readonly policy?: Policy,
    private readonly source?: VerifierKeySource,
  ) {
    this.chains = new KeyChains(transport);
    this.mutex = new Mutex(transport.notifier);
    this.signers = new Signers(transport, given, () => this.accepted.clear());
    this.stored = store && new StoredTrust(store);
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
    // Without an earlier pin, the history is unchanged unless a pin has been replaced since.
    const isSameHistory = history ? history === this.history : this.era === 0;
    return isSameHistory && origin === this.pin?.origin;
  }

  /**
   * Takes over the store's pin if that is ahead. Every read must begin with it, because a server that
   * was rolled back can respond with a checkpoint that this client has already accepted.
   */
  async load(context: Context): Promise<void> {
    if (!this.stored?.hasMerged) return this.loadOnce(context);
    if (!(await this.stored.isAheadOf(this.pin))) return;
    await this.mutex.run(() => this.merge(context), context.signal);
  }

  /**
   * Reads the store, if that has not happened yet. That suffices for a write, whose checkpoint is new
   * and is therefore compared with the store.
   */
  async loadOnce(context: Context): Promise<void> {
    if (!this.stored || this.stored.hasMerged) return;
    await this.mutex.run(() => this.merge(context), context.signal);
  }

  /**
   * Verifies that a checkpoint is signed and consistent with the pin, and pins the newer one. After
   * an untrusted checkpoint, each endpoint must present a trusted one before its next proven write.
   */
  async accept(seen: Checkpoint, context: Context, hint?: Hint): Promise<void> {
    const { transport } = this;
    const endpoint = transport.lastResponder;
    try {
      const shortfall = await this.verifyRereading(seen, context, hint);
      if (shortfall) await this.awaitCosigned(seen, shortfall, context);
    } catch (error) {
      if (!isDistrust(error)) throw error;
      transport.suspects.suspectAll();
      const { pin } = this;
      const mayBeSuccessor =
        !pin || (pin.origin !== seen.origin && descends(pin.origin, seen.origin));
      // The member may be a stale one. A new cluster is where a loss must be accepted.
      if (!mayBeSuccessor && !(error instanceof LostTailError)) transport.avoid(endpoint);
      throw error;
    }
  }

  /**
   * Verifies that the published checkpoint of one endpoint is of the trusted ledger and history. That
   * needs no signer and no witness, and the checkpoint may be old.
   */
  async checkEndpoint(context: Context): Promise<void> {
    const earlier = this.pin;
    const seen = await fetchCheckpoint(this.transport, PUBLISHED, context);
    // A ledger that was rolled back can present a checkpoint that has already been accepted.
    const mayBeRolledBack = !!earlier && isNewer(earlier, seen) && this.accepted.get(seen.note);
    // The checkpoint of a retired signer is proven to be a prefix of a trusted one.
    const shortfall = await this.verifyRereading(seen, context).catch(ignoreIfRetired);
    if (this.pin && (shortfall || mayBeRolledBack))
      await this.verifyConsistent(this.pin, seen, context);
  }

  /** Gives a rejected checkpoint a second chance if the operator has changed the files. */
  private async verifyRereading(seen: Checkpoint, context: Context, hint?: Hint) {
    const revision = () => `${this.era} ${this.signers.keys.given.join()}`;
    const before = revision();
    try {
      return await this.verifyAndPin(seen, context, hint);
    } catch (error) {
      await this.reread(context);
      if (revision() === before) throw error;
    }
    return this.verifyAndPin(seen, context, hint);
  }

  /** The holder of the mutex may be the caller itself, which has sent a request. */
  async rereadIfIdle(): Promise<void> {
    // Only a waiter finds out that the host has abandoned the holder.
    if (this.mutex.isHeld) void this.mutex.waitForTasks();
    else await this.reread({});
  }

  /** Takes over a replaced key file and an accepted loss. Unusable files change nothing. */
  private async reread({ signal }: Context): Promise<void> {
    const { rereads, source, stored } = this;
    const rereadKeys = async () => {
      if (source) await this.signers.replaceGiven(parseVerifiers(source()), this.pin);
    };
    const rereadStore = async () => {
      const content = await stored?.readChanged();
      if (content) await this.mergeOffline(content);
    };
    const ignore = () => undefined; // The caller reports the error of its own checkpoint.
    await this.mutex.run(async () => {
      if (this.rereads !== rereads) return; // Another call has read them while this one waited.
      this.rereads++;
      await rereadKeys().catch(ignore);
      await rereadStore().catch(ignore);
    }, signal);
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
  async acceptProof(
    proof: StateProof | Pick<StateProof, "checkpoint" | "consistency">,
    since: bigint,
    context: Context,
    isOfWrite = false,
  ): Promise<void> {
    // The hashes precede the pin, so that a client which finds the pin can link it.
    const log = this.stored?.sharedHashes;
    const isNew = !this.accepted.get(proof.checkpoint.note);
    if (log && "entries" in proof && (isNew || isOfWrite)) await publishHashes(log, proof);
    return this.accept(proof.checkpoint, context, { since, proof: proof.consistency, isOfWrite });
  }

  /** If a checkpoint does not meet the policy, it pins nothing and returns the reason. */
  private async verifyAndPin(seen: Checkpoint, context: Context, hint?: Hint) {
    if (this.accepted.get(seen.note)) return undefined;
    return this.mutex.run(async () => {
      while (!this.accepted.get(seen.note)) {
        await this.merge(context);
        if (this.source) await this.signers.rememberSigners(this.pin);
        await this.signers.verify(seen, this.pin, context);
        const shortfall = this.policy && (await findShortfall(this.policy, seen));
        if (shortfall) return shortfall;
        const { pin } = this;
        if (pin) await this.verifyConsistent(pin, seen, context, hint);
        if (this.pin !== pin) continue; // Another task has taken over the mutex.
        if (!this.pin || isNewer(seen, this.pin)) this.pin = seen;
        // If another client has saved first, its keys and pin must accept the checkpoint too.
        const state = { pin: this.pin, keys: this.signers.keys, accepted: this.losses };
        const isSaved = !this.stored || (await this.stored.save(state, context.signal));
        if (isSaved) this.accepted.set(seen.note, true);
      }
      return undefined;
    }, context.signal);
  }

  /** Waits until a checkpoint is a prefix of a published one that meets the policy. */
  private async awaitCosigned(seen: Checkpoint, shortfall: string, context: Context) {
    for (let polls = 0; polls < COSIGN_POLLS; polls++) {
      try {
        const published = await fetchCheckpoint(this.transport, PUBLISHED, context);
        if (published.size >= seen.size) {
          const isStillShort = await this.verifyAndPin(published, context);
          if (!isStillShort) return await this.verifyConsistent(seen, published, context);
        }
      } catch (error) {
        if (!hasCode(error, "no_route")) throw error;
      }
      await sleep(COSIGN_INTERVAL_MS, context.signal);
    }
    throw new UnwitnessedError(seen.size, shortfall);
  }

  /** Applies the policy to a pin, which a client without that policy may have stored. */
  private async witnessed(pin: Checkpoint, context: Context): Promise<Checkpoint> {
    if (!this.policy || this.accepted.get(pin.note)) return pin;
    const shortfall = await findShortfall({ ...this.policy, logs: [] }, pin);
    if (shortfall) await this.awaitCosigned(pin, shortfall, context);
    return pin;
  }

  /** Accepts a checkpoint of everything that is committed, and returns the pin. */
  async refresh(context: Context): Promise<Checkpoint> {
    const earlier = this.pin;
    const fetch = async () => ({
      checkpoint: await fetchCheckpoint(this.transport, CURRENT, context),
    });
    const { checkpoint: seen } = await this.fetchAccepted(fetch, context);
    // A ledger that was rolled back can present a checkpoint that has already been accepted.
    if (earlier?.origin === seen.origin && seen.size < earlier.size) {
      await verifySameTree(this.transport, earlier, seen, context);
    }
    return this.witnessed(this.pin ?? seen, context);
  }

  /** Replaces a pin whose entries were lost, and returns their range. */
  async acceptLoss(context: Context): Promise<Loss | null> {
    let loss: Loss | null = null;
    for (let replaced = 0; ; replaced++) {
      try {
        await this.load(context);
        await this.recordLoss(await this.refresh(context), context);
        return loss;
      } catch (error) {
        // A fork or a rollback that no restore or failover explains is never accepted.
        if (!(error instanceof LostTailError) || replaced === MAX_LOST_PINS) throw error;
        if (!loss || error.loss.lastSeq > loss.lastSeq) loss = error.loss;
        await this.mutex.run(() => this.replacePin(error), context.signal);
      }
    }
  }

  /**
   * States in the store that any loss before the pin's origin is accepted. Even if this client's pin
   * has lost nothing, that of another client which shares the store may have.
   */
  private async recordLoss({ origin }: Checkpoint, context: Context): Promise<void> {
    if (!this.stored) return;
    await this.mutex.run(async () => {
      await this.signers.followChanges(context); // They carry the record.
      this.addLosses([origin]);
      this.accepted.clear(); // The next checkpoint is then saved.
    }, context.signal);
    await this.refresh(context);
  }

  private addLosses(origins: readonly string[] = []): void {
    this.losses = [...new Set([...this.losses, ...origins])];
  }

  private startEra(pin: Checkpoint): void {
    this.pin = pin;
    this.era++;
    this.accepted.clear();
  }

  /** The next accepted checkpoint overwrites a lost one in the store, with its audit progress. */
  private async replacePin({ pinnedNote, seenNote }: LostTailError): Promise<void> {
    if (this.pin?.note === pinnedNote) this.pin = parseCheckpoint(seenNote);
    this.era++;
    this.accepted.clear();
    await this.stored?.discardPin(pinnedNote);
  }

  /** Returns an accepted checkpoint of at least `size` entries, or throws a RollbackError. */
  async cover(size: bigint, context: Context): Promise<Checkpoint> {
    if (this.pin && this.pin.size >= size) return this.witnessed(this.pin, context);
    const pin = await this.refresh(context);
    if (pin.size < size && context.stale) return this.cover(size, linearizable(context));
    checkCovered(pin.size, size);
    return pin;
  }

  /** Returns the keys that may sign a checkpoint now. */
  keysFor(checkpoint: Checkpoint): string[] {
    return this.signers.keysFor(checkpoint);
  }

  /** Verifies the signature of another note than a checkpoint, and follows key changes if needed. */
  async verifyStatement(signed: Checkpoint, name: string, context: Context): Promise<void> {
    const { signers } = this;
    if (await signers.isTrusted(signed)) return;
    await this.mutex.run(() => signers.findSigner(signed, context), context.signal);
    if (await signers.isTrusted(signed)) return;
    check(await signers.isKnown(signed), `no trusted key signed the ${name}`);
    throw new RetiredSignerError(
      `the ${name} is signed by a key that has since been retired; try again`,
    );
  }

  private async verifyConsistent(pin: Checkpoint, seen: Checkpoint, context: Context, hint?: Hint) {
    const { transport, signers } = this;
    if (pin.origin === seen.origin) {
      const best = canLink(hint, pin)
        ? hint
        : await this.findSharedHint(pin, seen, hint?.isOfWrite);
      return verifySameTree(transport, pin, seen, context, best);
    }
    // Unless a known failover links the origins, only the ledger's key changes can explain them.
    const { keys } = signers;
    const isLinked =
      leadsTo(keys, pin.origin, seen.origin) || leadsTo(keys, seen.origin, pin.origin);
    const changes = isLinked ? [] : (await signers.followChanges(context)).notes;
    await verifyAcrossOrigins(transport, signers.keys, changes, pin, seen, context);
  }

  private async findSharedHint(pin: Checkpoint, seen: Checkpoint, isOfWrite = false) {
    const log = this.stored?.sharedHashes;
    // A server that was rolled back shows an earlier checkpoint too, and only a request reveals
    // that. A write to such a server would contradict the pin instead.
    const mayBeRolledBack = seen.size < pin.size && !isOfWrite;
    const proof = log && !mayBeRolledBack && (await findSharedPath(log, pin, seen));
    return proof ? { since: pin.size, proof } : undefined;
  }

  /** Adopts what other clients have written to the store. */
  private async merge(context: Context): Promise<void> {
    const { stored, signers } = this;
    const content = await stored?.readChanged();
    if (!stored || !content || (await this.mergeOffline(content))) return;
    if (signers.keys.current.length === 0) {
      throw new TrustStoreError(
        `the trust state ${stored.name} has no keys yet; set the option verify`,
      );
    }
    const { state } = content;
    if (state) await this.mergePin(state.pin, context);
    this.addLosses(state?.accepted);
    stored.markMerged(content);
  }

  /** Takes over stored keys and an accepted loss, and reports whether that has settled the pin. */
  private async mergeOffline(content: StoreContent): Promise<boolean> {
    const { state } = content;
    if (!state) return false;
    const { origin } = state.pin;
    const { pin } = this;
    if (this.source) await this.signers.rememberSigners(pin);
    const own = pin && { origin: pin.origin, accepted: this.losses };
    const verdict = own
      ? judgeStoredPin(own, { origin, accepted: state.accepted ?? [] })
      : "compare";
    if (verdict !== "replace") await this.mergeKeys(state);
    if (verdict === "compare") return false;
    if (pin && verdict === "adopt") {
      const hasKey = this.signers.keys.current.some(({ key }) => descends(origin, originOf(key)));
      if (!hasKey) {
        throw new InconclusiveError(
          `the trust state has accepted a loss and continues with ${origin}, for which the client has no key; give it the ledger's new verifier key`,
        );
      }
      // If the failovers have lost no pinned entry, a pin that contradicts the store shows a fork.
      if (leadsTo(this.signers.keys, pin.origin, origin, pin.size)) return false;
      this.startEra(state.pin);
      this.transport.warn(
        `the trust state records an accepted loss; continuing with ${origin}; the former pin was ${JSON.stringify(pin.note)}`,
      );
    }
    this.addLosses(state.accepted);
    this.stored?.markMerged(content, verdict === "replace");
    return true;
  }

  private async mergeKeys({ keys, pin: storedPin }: TrustState): Promise<void> {
    const { pin, signers } = this;
    const saved = this.stored?.savedPin;
    if (keys.current.length === 0 || (saved && isPutBack(storedPin, saved))) return;
    const isAheadOfStore = pin?.origin === storedPin.origin && pin.size > storedPin.size;
    const wasTrusted = isAheadOfStore && (await signers.isTrusted(pin));
    await signers.adopt(keys);
    // The stored keys may have retired the pin's signer. Its entries after the stored pin then
    // prove nothing, because a thief of that key could have signed them.
    if (wasTrusted && !(await signers.isTrusted(pin))) this.startEra(storedPin);
  }

  private async mergePin(stored: Checkpoint, context: Context): Promise<void> {
    const { pin } = this;
    if (!pin) {
      this.pin = stored;
      return;
    }
    const [older, newer] = inOrder(stored, pin);
    try {
      await this.verifyConsistent(older, newer, context);
    } catch (cause) {
      // A server rejects the request if it has fewer entries than the newer pin.
      if (!hasCode(cause, "bad_request")) throw cause;
      const sizes = `it lacks some of the ${newer.size} entries of the pinned checkpoint`;
      throw new RollbackError(`the server is behind, or was rolled back: ${sizes}`, { cause });
    }
    this.pin = newer;
  }
}
