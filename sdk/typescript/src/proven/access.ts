// An access key with prefixes gets proofs of its own keys only or, from an older node, proofs of
// inclusion. A response cannot justify either limit, because any proxy can send one. The client
// requires the ledger entry that defines its own access key instead.

import { type ByteString, fromByteString, toByteString } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import type { KeyRange } from "../base/keyrange.js";
import { type Hash, sha256 } from "../base/sha256.js";
import { ForbiddenError, UnprovableError, VerificationError, check, hasCode } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Scope, covers, isInScope, rangeOfPrefix } from "../verify/extract.js";
import { parseProof, verifyPortable } from "../verify/inclusion.js";
import { verifyValue } from "../verify/record.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import type { Trust } from "./trust.js";

/** How long a proven limit is relied on before the stronger proofs are requested again. */
const LIMIT_LIFETIME_MS = 60_000;

/** What the client authenticates with. As on the server, a secret takes precedence. */
export interface Identity {
  accessKey?: string;
  certificateName?: string;
}

/** The result of a proof that the caller's access key is proven not to allow. */
export const LIMITED = Symbol("limited");

/** The proven definition of the client's access key. */
interface Grant {
  seq: bigint;
  prefixes: Scope;
  hasNeighborProofs: boolean;
}

export class AccessLimit {
  /** Set once the ledger is proven to offer extracts. Proofs of inclusion then no longer suffice. */
  hasExtracts = false;
  /** Set once a member has served an extract. During an upgrade, the next one may have none. */
  hasSeenExtract = false;
  private scope?: { prefixes: Scope; provenAt: number };
  /** Is like `allowedAt` for a proof that only an access key without prefixes gets. */
  private unlimitedAt = 0n;
  private provenAt = -Infinity;
  /** A size at which a stronger proof was served. Earlier definitions of the key are outdated. */
  private allowedAt = 0n;

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
    readonly identity: () => Identity,
  ) {}

  get isLimitProven(): boolean {
    return !this.hasExtracts && performance.now() - this.provenAt < LIMIT_LIFETIME_MS;
  }

  /** Records that a state proof was served after the ledger had `size` entries. */
  markUnlimited(size: bigint): void {
    this.allowedAt = this.unlimitedAt = size;
    this.scope = undefined;
  }

  /** Returns the access key's proven prefixes, unless `scope` covers a range regardless of them. */
  async ownScope(scope: Scope, range: KeyRange, context: Context): Promise<Scope> {
    if (covers(scope, range)) return [];
    const known = this.scope;
    const isRecent = known && performance.now() - known.provenAt < LIMIT_LIFETIME_MS;
    if (isRecent && covers(scope, range, known.prefixes)) return known.prefixes;
    const grant = await this.proveGrant(context);
    if (!grant) {
      throw new UnprovableError(
        "the proof covers only some prefixes, which are not proven to be those of the access key; set accessKey, or ask for one prefix",
      );
    }
    const prefixes = grant.seq >= this.unlimitedAt ? grant.prefixes : [];
    this.scope = { prefixes, provenAt: performance.now() };
    return prefixes;
  }

  /** Verifies that a scope has all keys with a prefix that the access key may see. */
  async verifyScope(scope: Scope, prefix: ByteString, context: Context): Promise<void> {
    const range = rangeOfPrefix(prefix);
    const own = await this.ownScope(scope, range, context);
    check(covers(scope, range, own), "the extract does not cover the requested keys");
  }

  /** Reports whether the client must not accept less than a proof from extracts. */
  async requiresExtracts(context: Context): Promise<boolean> {
    if (!this.hasExtracts && !this.isLimitProven) await this.proveGrant(context);
    return this.hasExtracts;
  }

  /** Returns the proof about a key, or LIMITED if the access key is proven not to allow it. */
  async unlessLimited<T>(
    key: ByteString,
    prove: () => Promise<T>,
    context: Context,
  ): Promise<T | typeof LIMITED> {
    // Inclusion does not show that a version is the newest one as of a signed time.
    const needsMore = context.stale?.isProven;
    if (this.isLimitProven && !needsMore) return LIMITED;
    const { size } = this.trust;
    try {
      const result = await prove();
      if (!this.hasSeenExtract) this.allowedAt = size;
      return result;
    } catch (error) {
      if (!(error instanceof ForbiddenError)) throw error;
      const grant = await this.proveGrant(context);
      if (grant && !isInScope(grant.prefixes, key)) throw error;
      const isLimited =
        grant?.prefixes.length && !grant.hasNeighborProofs && grant.seq >= this.allowedAt;
      if (!isLimited || this.hasExtracts || needsMore) throw forbiddenProof(error);
      this.provenAt = performance.now();
      return LIMITED;
    }
  }

  private async proveGrant(context: Context): Promise<Grant | undefined> {
    let proof: Fields;
    try {
      proof = parseProof(
        await this.transport.get("/v1/proof/access", context, 3 * MAX_PROOF_BYTES),
      );
    } catch (error) {
      if (hasCode(error, "no_route", "forbidden")) return undefined;
      throw error;
    }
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
    if (!this.authenticatesAs(key)) return undefined;
    this.hasExtracts ||= isSet(key, "extracts");
    return {
      seq: own.record.seq,
      prefixes: key.has("prefixes") ? key.strings("prefixes").map(toByteString) : [],
      hasNeighborProofs: isSet(key, "neighbor_proofs"),
    };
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

export function forbiddenProof(cause: ForbiddenError): UnprovableError {
  return new UnprovableError(`the access key may not fetch the proof: ${cause.message}`, { cause });
}

export function unprovableAbsence(): UnprovableError {
  return new UnprovableError(
    "cannot prove that the version is absent: the access key has prefixes, and the node offers no extracts; upgrade it, or use an access key that was added with --neighbor-proofs",
  );
}

function isSet(key: Fields, name: string): boolean {
  return key.has(name) && key.boolean(name);
}
