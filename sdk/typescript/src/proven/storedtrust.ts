// Reads and writes the trust state in a store that other clients may share.

import { type Data, decodeFile } from "../base/bytes.js";
import type { Json } from "../base/json.js";
import { ClientTooOldError, TrustStoreError, messageOf } from "../errors.js";
import type { Keyring } from "../verify/keyring.js";
import type { Checkpoint } from "../verify/note.js";
import { formatState, parseState } from "../verify/state.js";
import type { TrustStore } from "./store.js";

/** The content of a store. Both fields are undefined if it is empty. */
export interface StoreContent {
  text?: string;
  state?: Awaited<ReturnType<typeof parseState>>;
}

/** Tracks which content of a store the client has merged, and overwrites no other. */
export class StoredTrust {
  /** Undefined before the store is first merged. */
  private merged?: { text?: string; audit?: Json };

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

  markMerged({ text, state }: StoreContent): void {
    this.merged = { text, audit: state?.audit };
  }

  /** If the store has a lost pin, lets the next `save` overwrite it and its audit progress. */
  async discardPin(lostNote: string): Promise<void> {
    const text = textOf(await this.store.load());
    if (text && (await parseState(text)).pin.note === lostNote) this.merged = { text };
  }

  /** Writes the state to the store. It reports false if another client has written first. */
  async save(pin: Checkpoint, keys: Keyring, signal?: AbortSignal): Promise<boolean> {
    const { merged } = this;
    if (!merged) return true;
    const text = formatState({ pin, keys, audit: merged.audit });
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
    if (outcome.isSaved) merged.text = text;
    return outcome.isSaved;
  }
}

function textOf(state: Data | undefined): string | undefined {
  return state === undefined ? undefined : decodeFile(state);
}
