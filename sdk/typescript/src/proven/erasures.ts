import { RecentMap } from "../base/recent.js";
import { ErasedError, VerificationError, check, hasCode } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type SubjectClaim, isSubjectId, verifySubjectId } from "../verify/envelope.js";
import { verifyErased, verifyErasure } from "../verify/erasure.js";
import { isExpiry } from "../verify/expiry.js";
import { parseProof } from "../verify/inclusion.js";
import type { LedgerRecord } from "../verify/record.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import type { Trust } from "./trust.js";

const REMEMBERED = 1024;

/** Turns the server's claim of an erasure into a result, which the caller must prove. */
export function returnIfErased(error: unknown): ErasedError {
  if (error instanceof ErasedError) return error;
  throw error;
}

/** Proves that values are erased, with one receipt for each subject. */
export class Erasures {
  /** The last erased generation, by origin and subject. A failover may lose an erasure. */
  private readonly proven = new RecentMap<string, number>(REMEMBERED);

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
  ) {}

  /**
   * Proves that the value of a proven record is erased. A server's claim must name its subject.
   * The proven status decides whether the value has expired. A claim that differs is no violation,
   * because the status can advance between two requests.
   */
  async prove(
    record: LedgerRecord,
    claim: { subjectId: string; expired?: boolean },
    context: Context,
  ): Promise<SubjectClaim> {
    const { subjectId } = claim;
    const generation = verifySubjectId(record, { id: subjectId })?.generation ?? Infinity;
    const name = (origin = "") => `${origin} ${subjectId}`;
    let erasedThrough = this.proven.get(name(this.trust.pin?.origin)) ?? 0;
    const isRemembered = generation <= erasedThrough && isExpiry(erasedThrough) === !!claim.expired;
    if (!isRemembered) {
      const erasure = await this.proveReceipt(subjectId, context);
      verifyErased(record, erasure);
      erasedThrough = erasure.erasedThrough;
      this.proven.set(name(erasure.checkpoint.origin), erasedThrough);
    }
    return { id: subjectId, erased: true, expired: isExpiry(erasedThrough) };
  }

  /** Returns the proven status of an erased subject. */
  async proveReceipt(subjectId: string, context: Context) {
    check(isSubjectId(subjectId), "the id of a subject is malformed");
    const fetch = async () => verifyErasure(parseProof(await this.fetch(subjectId, context)));
    const erasure = await this.trust.fetchAccepted(fetch, context);
    check(erasure.subjectId === subjectId, "the receipt is that of another subject");
    return erasure;
  }

  private async fetch(subjectId: string, context: Context): Promise<Uint8Array> {
    try {
      return await this.transport.get(`/v1/proof/erasure/${subjectId}`, context, MAX_PROOF_BYTES);
    } catch (cause) {
      if (!hasCode(cause, "subject_not_found", "no_route")) throw cause;
      throw new VerificationError(
        `verification failed: the server has no receipt for the erasure of subject ${subjectId}`,
        { cause },
      );
    }
  }
}
