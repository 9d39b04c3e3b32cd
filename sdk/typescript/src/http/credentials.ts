import { sleep } from "../base/async.js";
import { type Data, decodeFile } from "../base/bytes.js";
import {
  ForkError,
  InconclusiveError,
  ServerError,
  VerificationError,
  checkArgument,
} from "../errors.js";
import type { Fetch } from "./fetch.js";

/** Returns the access key for a request. After a rejection, it should bypass any cache. */
export type AccessKeySource = (wasRejected: boolean) => Data;

/** The credentials of one attempt. */
export interface Presented {
  accessKey?: string;
  tlsRevision?: unknown;
}

// A rotation without overlap invalidates the previous secret just before the new one reaches its
// file, so the client waits that long for a successor of an access key that has worked.
const NEW_KEY_POLLS = 10;
const NEW_KEY_INTERVAL_MS = 100;

/** The access key and the TLS settings of a client, which can change while it runs. */
export class Credentials {
  /** Set once the access key has changed. The new one may have another name. */
  hasKeyChanged = false;
  readonly #source?: AccessKeySource;
  readonly #fetch?: Fetch;
  #key?: string;
  /** The access key of the last successful request, until the wait for a successor has failed. */
  #accepted?: string;

  constructor(key?: Data | AccessKeySource, fetch?: Fetch) {
    this.#fetch = fetch;
    if (typeof key === "function") [this.#source, key] = [key, key(false)];
    if (key !== undefined || this.#source) this.#key = parseAccessKey(key ?? "");
  }

  get canChange(): boolean {
    return !!(this.#source ?? this.#fetch?.reload);
  }

  current(wasRejected = false): Presented {
    try {
      const key = this.#source ? parseAccessKey(this.#source(wasRejected)) : this.#key;
      this.hasKeyChanged ||= key !== this.#key;
      this.#key = key;
    } catch {
      // The source may be in the middle of an update, so the previous key stays in use.
    }
    return { accessKey: this.#key, tlsRevision: this.#fetch?.reload?.(wasRejected) };
  }

  /** Reports whether the credentials differ from earlier ones, and so may have other prefixes. */
  isReplaced(earlier: Presented): boolean {
    const { accessKey, tlsRevision } = this.current();
    return accessKey !== earlier.accessKey || tlsRevision !== earlier.tlsRevision;
  }

  /**
   * Returns the error of a read that `began` with some credentials. If those have been replaced, a
   * list can differ from its proof, so a failed verification is inconclusive.
   */
  excuseIfReplaced(began: Presented, cause: unknown): unknown {
    const isExcusable = cause instanceof VerificationError && !(cause instanceof ForkError);
    if (!isExcusable || !this.isReplaced(began)) return cause;
    return new InconclusiveError(
      "the access key was replaced during the read, so its results may differ from their proofs; repeat it",
      { cause },
    );
  }

  markAccepted({ accessKey }: Presented): void {
    this.#accepted = accessKey;
  }

  /** Reports whether an attempt may have failed because of credentials that have since changed. */
  async renew(used: Presented, error: unknown, signal?: AbortSignal): Promise<boolean> {
    // A rejected client certificate can look like any broken connection.
    if (!(error instanceof ServerError)) return this.#fetch?.reload?.(true) !== used.tlsRevision;
    if (error.status !== 401) return false;
    const hasWorked = this.#source && used.accessKey === this.#accepted;
    for (let polls = hasWorked ? NEW_KEY_POLLS : 0; ; polls--) {
      const { accessKey, tlsRevision } = this.current(true);
      if (accessKey !== used.accessKey || tlsRevision !== used.tlsRevision) return true;
      if (polls === 0) break;
      await sleep(NEW_KEY_INTERVAL_MS, signal);
    }
    this.#accepted = undefined;
    return false;
  }
}

export function parseAccessKey(file: Data): string {
  const key = decodeFile(file).trim();
  checkArgument(
    /^scribe_[a-z2-7]{52}$/i.test(key),
    'invalid access key: expected "scribe_" followed by 52 letters and digits',
  );
  return key;
}
