// An access key with prefixes may not fetch proofs that reveal neighboring keys, so its reads are
// proven by inclusion only. A 403 cannot justify that, because any proxy can send one. The client
// requires the ledger entry that defines its own access key instead.

import { type ByteString, fromByteString } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import { type Hash, sha256 } from "../base/sha256.js";
import { ForbiddenError, UnprovableError, VerificationError, check, hasCode } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { parseProof, verifyPortable } from "../verify/inclusion.js";
import { verifyValue } from "../verify/record.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import type { Trust } from "./trust.js";

/** How long a proven limit is relied on before the stronger proofs are requested again. */
const LIMIT_LIFETIME_MS = 60_000;

/** What the client authenticates with. As on the server, a secret takes precedence. */
export interface Identity {
  secretHash?: Hash;
  certificateName?: string;
}

/** The result of a proof that the caller's access key is proven not to allow. */
export const LIMITED = Symbol("limited");

export class AccessLimit {
  private provenAt = -Infinity;
  /** A size at which a stronger proof was served. Earlier definitions of the key are outdated. */
  private allowedAt = 0n;

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
    readonly identity: Identity,
  ) {}

  get isLimitProven(): boolean {
    return performance.now() - this.provenAt < LIMIT_LIFETIME_MS;
  }

  /** Records that a stronger proof was served after the ledger had `size` entries. */
  markAllowed(size: bigint): void {
    this.allowedAt = size;
  }

  /** Returns the result of `prove`, or LIMITED if the access key is proven not to allow it. */
  async unlessLimited<T>(prove: () => Promise<T>, context: Context): Promise<T | typeof LIMITED> {
    if (this.isLimitProven) return LIMITED;
    const { size } = this.trust;
    try {
      const result = await prove();
      this.markAllowed(size);
      return result;
    } catch (error) {
      if (!(error instanceof ForbiddenError)) throw error;
      if (!(await this.isLimited(context))) throw forbiddenProof(error);
      this.provenAt = performance.now();
      return LIMITED;
    }
  }

  private async isLimited(context: Context): Promise<boolean> {
    let proof: Fields;
    try {
      proof = parseProof(
        await this.transport.get("/v1/proof/access", context, 3 * MAX_PROOF_BYTES),
      );
    } catch (error) {
      if (hasCode(error, "no_route", "forbidden")) return false;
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
    const hasPrefixes = key.has("prefixes") && key.strings("prefixes").length > 0;
    return (
      this.authenticatesAs(key) &&
      hasPrefixes &&
      !isSet(key, "neighbor_proofs") &&
      own.record.seq >= this.allowedAt
    );
  }

  private authenticatesAs(key: Fields): boolean {
    const { secretHash, certificateName } = this.identity;
    if (!secretHash) return isSet(key, "certificate") && key.string("name") === certificateName;
    return (
      key.has("secrets") &&
      key.objects("secrets").some((secret) => secret.hash("sha256") === secretHash)
    );
  }
}

/** Returns the hash by which the ledger knows an access key. */
export function hashSecret(accessKey: string): Hash {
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
    "cannot prove that the version is absent: the access key has prefixes; use one that was added with --neighbor-proofs",
  );
}

function isSet(key: Fields, name: string): boolean {
  return key.has(name) && key.boolean(name);
}
