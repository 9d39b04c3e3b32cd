import type { ByteString } from "../base/bytes.js";
import { formatNanos, nowNanos } from "../base/time.js";
import {
  ForbiddenError,
  RollbackError,
  StaleError,
  UnprovableError,
  VerificationError,
  check,
  hasCode,
  isRejection,
} from "../errors.js";
import { linearizable } from "../http/stale.js";
import type { Context, Transport } from "../http/transport.js";
import { isDotSegment, keyPath, withQuery } from "../http/url.js";
import type { ClientOptions } from "../options.js";
import { PlainReader } from "../reader.js";
import { type Included, verifyInclusion } from "../verify/inclusion.js";
import { type Checkpoint, originOf } from "../verify/note.js";
import { parsePolicy } from "../verify/policy.js";
import type { LedgerRecord } from "../verify/record.js";
import { Access, type Identity } from "./access.js";
import { AnswerLog } from "./answerlog.js";
import { Answers } from "./answers.js";
import { Erasures } from "./erasures.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import { OwnWrites } from "./ownwrites.js";
import { MAX_RUN, RecordReader, max, min } from "./records.js";
import { repeatIfRetired } from "./retired.js";
import { pinRecentTime } from "./signedtime.js";
import { StateProver } from "./states.js";
import { Trust } from "./trust.js";

/** A verified proof about the first `asOf` entries, whose checkpoint has been accepted. */
export interface Covering {
  checkpoint: Checkpoint;
  asOf: bigint;
  /** The consecutive entries from `asOf` on that are already proven. */
  following?: LedgerRecord[];
}

/** A proof together with the entries that follow it. Both cover the first `size` entries. */
export interface Extended<T> {
  proof: T;
  later: LedgerRecord[];
  size: bigint;
}

/** What a verifying client knows about the ledger, and the steps that all its proofs share. */
export class Prover {
  readonly trust: Trust;
  readonly records: RecordReader;
  readonly access: Access;
  readonly erasures: Erasures;
  readonly plain: PlainReader;
  readonly states = new StateProver(this);
  readonly answers: Answers;
  readonly log: AnswerLog;
  readonly maxAgeMs?: number;
  /** Set if the ledger is declared or proven to sign times. */
  signsTimes: boolean;
  private ownWrites: OwnWrites;
  /** The newest entry whose time is proven. */
  private newest?: LedgerRecord;

  constructor(
    readonly transport: Transport,
    verifiers: readonly string[],
    identity: () => Identity,
    options: ClientOptions,
  ) {
    const { trust: store, policy, maxAgeMs, requireSignedTime, signedAnswers } = options;
    this.log = new AnswerLog(options);
    this.answers = new Answers(this, this.log);
    this.trust = new Trust(
      transport,
      verifiers,
      store,
      policy === undefined ? policy : parsePolicy(policy),
    );
    this.signsTimes = requireSignedTime ?? false;
    this.maxAgeMs = maxAgeMs;
    this.records = new RecordReader(transport);
    this.access = new Access(transport, this.trust, identity, signedAnswers === true, this.log);
    this.erasures = new Erasures(transport, this.trust);
    this.plain = new PlainReader(transport);
    this.ownWrites = new OwnWrites(verifiers.map(originOf));
  }

  /** The client's writes. A failover or restore changes the origin, and may reassign their seqs. */
  get own(): OwnWrites {
    const origin = this.trust.pin?.origin;
    if (origin && !this.ownWrites.narrowTo(origin)) this.ownWrites = new OwnWrites([origin]);
    return this.ownWrites;
  }

  /** The number of entries that exist according to checkpoints and the client's receipts. */
  get knownSize(): bigint {
    return max(this.trust.size, this.own.size);
  }

  /** Loads the trust state and, once per call, proves the bound of a stale read. */
  async beginRead(context: Context): Promise<void> {
    const { stale } = context;
    await this.trust.load(context);
    const maxMs = stale?.maxMs;
    if (maxMs) stale.isProven ??= await repeatIfRetired(() => pinRecentTime(this, maxMs, context));
  }

  checkPrincipal(name: ByteString): void {
    const isExpected =
      name === (this.own.principal ?? name) || this.transport.credentials.hasKeyChanged;
    check(isExpected, "the entry names another writer than the access key");
  }

  /** Returns a checkpoint of everything that is committed, including the client's own writes. */
  async currentCheckpoint(context: Context): Promise<Checkpoint> {
    const known = this.knownSize;
    const pin = await this.trust.refresh(context);
    if (pin.size < min(known, this.knownSize)) {
      if (context.stale) return this.currentCheckpoint(linearizable(context));
      throw new RollbackError("the checkpoint omits a write for which the client has a receipt");
    }
    return pin;
  }

  /** Proves that a version is in the ledger, without proving that it is the newest. */
  async proveIncluded(key: ByteString, seq: bigint, context: Context): Promise<LedgerRecord> {
    if (!isDotSegment(key)) return (await this.fetchInclusion(key, seq, context)).record;
    const record = (await this.answers.include([seq], { signal: context.signal })).proven.get(seq);
    check(record?.key === key, "the record is not a version of the requested key");
    return record;
  }

  /** Returns the verified inclusion proof of a version, whose checkpoint has been accepted. */
  async fetchInclusion(key: ByteString, seq: bigint, context: Context): Promise<Included> {
    const path = withQuery(keyPath("/verify/", key), { seq });
    const fetch = async () =>
      verifyInclusion(await this.transport.get(path, context, MAX_PROOF_BYTES), key, seq);
    const included = await this.trust.fetchAccepted(fetch, context);
    this.rememberTime(included.record);
    return included;
  }

  /**
   * Obtains a proof that covers everything that the client knows, or the first `atMost` entries.
   * The server chooses where a proof's segments end, and could hide a version after that. The
   * entries up to the checkpoint are therefore read as well. Having them sorted instead would add
   * an entry to the ledger for every read.
   *
   * A caller that cannot apply later entries passes `changes`. All known entries are then read, also
   * after `atMost`, and the proof is requested again if one of them changes it.
   */
  async proveCurrent<T extends Covering>(
    fetch: (atLeast?: bigint) => Promise<T>,
    atMost: bigint | undefined,
    context: Context,
    changes?: (record: LedgerRecord, proof: T) => boolean,
  ): Promise<Extended<T>> {
    const [known, reach] = [this.knownSize, changes ? undefined : atMost];
    let proof: T;
    try {
      proof = await fetch(min(known, reach) > this.trust.size ? min(known, reach) : undefined);
    } catch (error) {
      if (!hasCode(error, "bad_request") || known <= this.trust.size) throw error;
      // The ledger has fewer entries than a receipt implies, which only a failover justifies.
      await this.currentCheckpoint(context);
      proof = await fetch();
    }
    const target = min(max(min(known, this.knownSize), proof.checkpoint.size), reach);
    let later: LedgerRecord[] | undefined = (proof.following ?? []).filter((r) => r.seq < target);
    if (later.length < target - proof.asOf) later = await this.readGap(proof.asOf, target, context);
    if (!later || later.some((record) => changes?.(record, proof))) {
      later = [];
      proof = await fetch(target).catch(async (error: unknown) => {
        // The ledger lacks entries that are known to exist. Its checkpoint exposes a rollback.
        if (hasCode(error, "bad_request")) await this.currentCheckpoint(context);
        throw error;
      });
      check(proof.asOf >= target, "the proof covers fewer entries than are known to exist");
    }
    const size = min(max(proof.asOf, target), atMost);
    // Later entries cannot change a result as of an earlier seq, so it has no age.
    if (size !== atMost) await this.checkAge(size, context);
    return { proof, later, size };
  }

  /** Rejects the state of the first `size` entries if its newest entry is older than `maxAgeMs`. */
  async checkAge(size: bigint, context: Context): Promise<void> {
    if (this.isRecent(this.newest && this.newest.seq < size ? this.newest.time : undefined)) return;
    const last = size > 0n ? await this.readGap(size - 1n, size, context) : undefined;
    this.checkTime(last?.[0].time);
  }

  /** Reports whether the proven time of a state satisfies `maxAgeMs`. */
  isRecent(time: bigint | undefined): boolean {
    if (this.maxAgeMs === undefined) return true;
    return time !== undefined && Math.abs(Number(time - nowNanos())) <= this.maxAgeMs * 1e6;
  }

  checkTime(time: bigint | undefined): void {
    if (this.isRecent(time)) return;
    const newest =
      time !== undefined
        ? `its newest proven entry is from ${formatNanos(time)}`
        : "no recent entry is proven";
    throw new StaleError(
      `the ledger's state is not within ${this.maxAgeMs} ms of the local time: ${newest}`,
    );
  }

  rememberTime(record: LedgerRecord | undefined): void {
    if (record && record.seq >= (this.newest?.seq ?? 0n)) this.newest = record;
  }

  /** Returns proven records, or undefined if they are too many or the caller may not read them. */
  private async readGap(from: bigint, to: bigint, context: Context) {
    if (to - from > MAX_RUN || this.access.grant) return undefined;
    try {
      const tree = await this.trust.cover(to, context);
      const records = await this.records.read(from, to, tree, context);
      this.rememberTime(records.at(-1));
      return records;
    } catch (error) {
      if (!hasCode(error, "forbidden", "no_route")) throw error;
      return undefined;
    }
  }
}

/**
 * Converts the error of a request for a proof. "Not found", "erased" and a failed condition are
 * invalid responses, and must not reach the caller, who would mistake them for proven ones.
 */
export function proofFailure(cause: unknown): unknown {
  if (isRejection(cause) || hasCode(cause, "erased")) {
    return new VerificationError(
      `verification failed: the server withholds a proof: ${cause.message}`,
      { cause },
    );
  }
  const unprovable = (reason: string) => new UnprovableError(reason, { cause });
  if (hasCode(cause, "cannot_sign")) return unprovable(`no endpoint can sign: ${cause.message}`);
  if (!(cause instanceof ForbiddenError)) return cause;
  const remedy = "if a gateway adds an access key with prefixes, set signedAnswers";
  return unprovable(`the access key may not fetch the proof: ${cause.message}; ${remedy}`);
}

export function failProof(cause: unknown): never {
  throw proofFailure(cause);
}
