// Reads and writes the trust state in a store that other clients may share.

import { type Data, decodeFile } from "../base/bytes.js";
import type { Json } from "../base/json.js";
import { ClientTooOldError, TrustStoreError, messageOf } from "../errors.js";
import type { Checkpoint } from "../verify/note.js";
import { type TrustState, formatState, parseState } from "../verify/state.js";
import type { HashLog, TrustStore } from "./store.js";

/** The content of a store. Both fields are undefined if it is empty. */
export interface StoreContent {
  text?: string;
  state?: TrustState;
}

/** Tracks which content of a store the client has merged, and overwrites no other. */
export class StoredTrust {
  /** Undefined before the store is first merged. */
  private merged?: { text?: string; audit?: Json };
  /** The newest pin that the store is known to have had. */
  savedPin?: Checkpoint;
  /** Set once another client has changed the store, if that can share hashes. */
  sharedHashes?: HashLog;

  constructor(private readonly store: TrustStore) {}

  get name(): string {
    return this.store.name;
  }

  get hasMerged(): boolean {
    return this.merged !== undefined;
  }

  /** Returns the content of the store, or undefined if that has been merged already. */
  async readChanged(): Promise<StoreContent | undefined> {
    try {
      const text = textOf(await this.store.load());
      if (this.merged && text === this.merged.text) return undefined;
      if (this.merged) this.sharedHashes = this.store.hashes;
      return { text, state: text === undefined ? undefined : await parseState(text) };
    } catch (cause) {
      if (cause instanceof ClientTooOldError) throw cause;
      const remedy = "restore it, or remove it to trust the ledger's current state";
      throw new TrustStoreError(
        `cannot load the trust state ${this.name}: ${messageOf(cause)}; ${remedy}`,
        { cause },
      );
    }
  }

  /** Reports whether another client has saved a later checkpoint with the origin of `pin`. */
  async isAheadOf(pin: Checkpoint | undefined): Promise<boolean> {
    try {
      const text = textOf(await this.store.load());
      if (text === undefined || text === this.merged?.text) return false;
      const saved = (await parseState(text)).pin;
      return !pin || (saved.origin === pin.origin && saved.size > pin.size);
    } catch {
      return false; // The next merge reports an unusable store.
    }
  }

  /** Lets the next `save` overwrite the content. The audit progress of a lost pin is dropped. */
  markMerged({ text, state }: StoreContent, hasLostPin = false): void {
    this.merged = { text, audit: hasLostPin ? undefined : state?.audit };
    this.savedPin = state?.pin ?? this.savedPin;
  }

  /** If the store has a lost pin, lets the next `save` overwrite it and its audit progress. */
  async discardPin(lostNote: string): Promise<void> {
    const text = textOf(await this.store.load());
    if (text && (await parseState(text)).pin.note === lostNote) this.merged = { text };
  }

  /** Writes the state to the store. It reports false if another client has written first. */
  async save(state: Omit<TrustState, "audit">, signal?: AbortSignal): Promise<boolean> {
    const { merged } = this;
    if (!merged) return true;
    const text = formatState({ ...state, audit: merged.audit });
    if (text === merged.text) return true;
    const outcome = { isSaved: false };
    try {
      await this.store.update((found) => {
        outcome.isSaved = textOf(found) === merged.text;
        return outcome.isSaved ? text : undefined;
      }, signal);
    } catch (cause) {
      signal?.throwIfAborted();
      throw new TrustStoreError(`cannot save the trust state ${this.name}: ${messageOf(cause)}`, {
        cause,
      });
    }
    if (!outcome.isSaved) return false;
    merged.text = text;
    this.savedPin = state.pin;
    return true;
  }
}

function textOf(state: Data | undefined): string | undefined {
  return state === undefined ? undefined : decodeFile(state);
}
