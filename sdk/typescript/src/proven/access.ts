// An access key with prefixes gets signed answers about its own keys. A response cannot justify
// that, because any proxy can send one. The client requires the entry that defines its access key.

import { Mutex } from "../base/async.js";
import { type ByteString, fromByteString, toByteString } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import type { KeyRange } from "../base/keyrange.js";
import { type Hash, sha256 } from "../base/sha256.js";
import { UnprovableError, VerificationError, check, hasCode } from "../errors.js";
import { explainMissingRoute } from "../http/problem.js";
import type { Context, Transport } from "../http/transport.js";
import { type Scope, covers } from "../verify/extract.js";
import { parseProof, verifyPortable } from "../verify/inclusion.js";
import { verifyValue } from "../verify/record.js";
import { type AnswerLog, UNLIMITED } from "./answerlog.js";
import { type AccessScope, type ProofOptions, type ReadKind, acceptsAnswer } from "./choice.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import { repeatIfRetired } from "./retired.js";
import type { Trust } from "./trust.js";

/** What the client authenticates with. As on the server, a secret takes precedence. */
export interface Identity {
  accessKey?: string;
  certificateName?: string;
}

/** The proven definition of the client's access key, which has prefixes. */
interface Grant {
  prefixes: Scope;
  hasNeighborProofs: boolean;
}

/** Proves the scope of the client's access key. */
export class Access {
  private grant?: Grant;
  /** The credential for which `grant` was fetched. */
  #credential?: string;
  /** The era in which `grant` was fetched. A loss can include the entry that defines the key. */
  private grantEra = 0;
  /** A size at which a state proof was served. Earlier definitions of the key are outdated. */
  private unlimitedAt = 0n;
  private readonly mutex: Mutex;

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
    readonly identity: () => Identity,
    readonly options: ProofOptions,
    private readonly log: AnswerLog,
  ) {
    this.mutex = new Mutex(transport.notifier);
  }

  /** The scope as of the last `load`. */
  get scope(): AccessScope {
    const { grant } = this;
    return { hasPrefixes: !!grant, hasNeighborProofs: grant?.hasNeighborProofs ?? false };
  }

  /** The era of the pin, on which every proof depends. */
  get era(): number {
    return this.trust.era;
  }

  /** Whether reads may rest on signed answers, as of the last `load`. */
  get usesAnswers(): boolean {
    return acceptsAnswer("key", this.scope, this.options);
  }

  /** Warns that the log of answers stays empty, if no read will get one. */
  warnIfUnlimited(): void {
    if (!this.usesAnswers) this.log.warnIfEmpty(UNLIMITED);
  }

  /** Records that a state proof was served after the ledger had `size` entries. */
  markUnlimited(size: bigint): void {
    if (size > this.unlimitedAt) this.unlimitedAt = size;
  }

  /** Returns the grant. It is fetched once for each credential, and again if it `mayBeOutdated`. */
  async load(context: Context, mayBeOutdated = false): Promise<Grant | undefined> {
    const { accessKey, certificateName } = this.identity();
    const credential = accessKey ?? certificateName;
    const isUnknown = () => credential !== this.#credential || this.grantEra !== this.era;
    const fetch = async () => {
      const { era } = this;
      if (isUnknown()) this.unlimitedAt = 0n;
      else if (!mayBeOutdated) return;
      this.grant = credential ? await repeatIfRetired(() => this.proveGrant(context)) : undefined;
      this.#credential = credential;
      this.grantEra = era;
    };
    if (mayBeOutdated || isUnknown()) await this.mutex.run(fetch, context.signal);
    return this.grant;
  }

  /** Verifies that a read may accept an answer that is signed for these prefixes. */
  async verifyAnswer(read: ReadKind, scope: Scope, range: KeyRange | undefined, context: Context) {
    const isUnexpected = JSON.stringify(scope) !== JSON.stringify(this.grant?.prefixes ?? []);
    await this.load(context, isUnexpected);
    // An answer without prefixes shows that the access key could have had a full proof.
    const hasPrefixes = this.scope.hasPrefixes && scope.length > 0;
    const isAllowed = acceptsAnswer(read, { ...this.scope, hasPrefixes }, this.options);
    check(isAllowed, "the answer is signed for an access key without prefixes");
    if (range) await this.verifyScope(scope, range, context);
  }

  /** Verifies that a scope has all keys of a range that the access key may see. */
  async verifyScope(scope: Scope, range: KeyRange, context: Context): Promise<void> {
    if (covers(scope, range, this.grant?.prefixes)) return;
    const own = (await this.load(context, true))?.prefixes;
    if (own) return check(covers(scope, range, own), "the answer does not cover the keys");
    throw new UnprovableError(
      "the proof covers only some prefixes, which are not proven to be those of the access key; set accessKey, or ask for one prefix",
    );
  }

  private async proveGrant(context: Context): Promise<Grant | undefined> {
    const path = "/v1/proof/access?if_limited=1&consistency=stale";
    const body = await this.transport
      .get(path, { signal: context.signal }, 3 * MAX_PROOF_BYTES)
      .catch((error: unknown) => (hasCode(error, "forbidden") ? "" : explainMissingRoute(error)));
    if (body.length === 0) return undefined;
    const proof = parseProof(body);
    const value = proof.base64("value_b64");
    const [own, first] = ["proof", "first_proof"].map((name) => verifyPortable(proof.string(name)));
    await this.trust.accept(own.checkpoint, context);
    await this.trust.accept(first.checkpoint, context);
    verifyValue(own.record, value.length, sha256(value));
    const key = Fields.parse(fromByteString(value), VerificationError);

    // Any writer can store a look-alike outside the reserved prefix. A protected ledger accepts no
    // anonymous write, so the anonymous entry of the first access key identifies that prefix.
    const name = key.key("name");
    const folder = own.record.key.slice(0, -name.length);
    const isReserved =
      first.record.key.startsWith(folder) &&
      !first.record.principal &&
      first.record.seq < own.record.seq;
    check(
      own.record.key.endsWith(`/keys/${name}`) && isReserved,
      "the entry does not define an access key",
    );
    const prefixes = key.has("prefixes") ? key.strings("prefixes").map(toByteString).sort() : [];
    const isOwn = this.authenticatesAs(key) && own.record.seq >= this.unlimitedAt;
    if (!isOwn || prefixes.length === 0) return undefined;
    const outermost = prefixes.filter((p, i) => !prefixes.slice(0, i).some((q) => p.startsWith(q)));
    return { prefixes: outermost, hasNeighborProofs: isSet(key, "neighbor_proofs") };
  }

  private authenticatesAs(key: Fields): boolean {
    const { accessKey, certificateName } = this.identity();
    if (!accessKey) return isSet(key, "certificate") && key.string("name") === certificateName;
    return (
      key.has("secrets") &&
      key.objects("secrets").some((secret) => secret.hash("sha256") === hashSecret(accessKey))
    );
  }
}

/** Returns the hash by which the ledger knows an access key. */
function hashSecret(accessKey: string): Hash {
  const digits = accessKey.toLowerCase().slice("scribe_".length);
  const bits = digits.replace(/./g, (c) =>
    "abcdefghijklmnopqrstuvwxyz234567".indexOf(c).toString(2).padStart(5, "0"),
  );
  const bytes = bits
    .slice(0, 256)
    .replace(/.{8}/g, (byte) => String.fromCharCode(parseInt(byte, 2)));
  return sha256(bytes as ByteString);
}

function isSet(key: Fields, name: string): boolean {
  return key.has(name) && key.boolean(name);
}
