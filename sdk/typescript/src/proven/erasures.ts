import { toText } from "../base/bytes.js";
import { ErasedError, RollbackError, VerificationError, check, hasCode } from "../errors.js";
import type { Exchange } from "../http/exchange.js";
import { errorOfResponse, rejectStrayStatement } from "../http/problem.js";
import { linearizable } from "../http/stale.js";
import { type Context, MAX_PROBLEM_BYTES, type Transport } from "../http/transport.js";
import {
  type SubjectClaim,
  envelopeOf,
  isSubjectId,
  parseEnvelope,
  verifySubjectId,
} from "../verify/envelope.js";
import { verifyErasure } from "../verify/erasure.js";
import { isExpiry } from "../verify/expiry.js";
import { parseProof } from "../verify/inclusion.js";
import type { LedgerRecord } from "../verify/record.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import { MAX_SUBJECTS_PER_REQUEST, type ProvenStatus, Statuses } from "./statuses.js";
import type { Trust } from "./trust.js";

/** Returns the subjects of the rest of a page, whose statuses are worth fetching early. */
export type RestOfPage = () => string[];

/** Compares proven statuses with an erasure that a response has reported. */
interface ReportedErasure {
  /** Reports whether a status makes a receipt unnecessary. */
  suffices: (status: ProvenStatus) => boolean;
  /** Reports whether a status precedes the erasure. */
  isEarlier: (status: ProvenStatus) => boolean;
}

/** Turns the server's claim of an erasure into a result, which the caller must prove. */
export function returnIfErased(error: unknown): ErasedError {
  if (error instanceof ErasedError) return error;
  throw error;
}

/** Proves that values are erased: those of a page together, and any others with receipts. */
export class Erasures {
  private readonly statuses: Statuses;

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
  ) {
    this.statuses = new Statuses(transport, trust);
  }

  /**
   * Takes proven records that came without their values, and returns the subjects of those that it
   * can prove erased, by seq. The caller must fetch the other values.
   */
  async findErased(records: LedgerRecord[], context: Context): Promise<Map<bigint, SubjectClaim>> {
    const claims = await this.findClaims(records, context);
    return new Map([...claims].filter(([, claim]) => claim.erased));
  }

  /** Is like `findErased`, and also returns the subjects for which the server shows no erasure. */
  async findClaims(records: LedgerRecord[], context: Context): Promise<Map<bigint, SubjectClaim>> {
    const { size } = this.trust;
    await this.statuses.update(subjectsOf(records), context);
    const claims = new Map<bigint, SubjectClaim>();
    for (const record of records) {
      const envelope = envelopeOf(record);
      if (!envelope) continue;
      const status = this.statuses.get(envelope.subjectId);
      // An older status could call a value expired although the person has since been erased.
      if (status.size < size) continue;
      const id = envelope.subjectId;
      const isErased = envelope.generation <= status.erasedThrough;
      claims.set(record.seq, isErased ? toClaim(id, status) : { id, erased: false });
    }
    return claims;
  }

  /**
   * Proves that the value of a proven record is erased. A server's claim must name its subject.
   * The proven status decides whether the value has expired. A claim that differs is no violation,
   * because the status can advance between two requests.
   */
  async prove(
    record: LedgerRecord,
    claim: { subjectId: string; expired?: boolean },
    context: Context,
    rest?: RestOfPage,
  ): Promise<SubjectClaim> {
    const { subjectId } = claim;
    const generation = verifySubjectId(record, { id: subjectId })?.generation ?? Infinity;
    const suffices = ({ erasedThrough }: ProvenStatus) =>
      generation <= erasedThrough && isExpiry(erasedThrough) === !!claim.expired;
    const isEarlier = ({ erasedThrough }: ProvenStatus) => erasedThrough < generation;
    const status = await this.proveStatus(subjectId, { suffices, isEarlier }, rest, context);
    check(generation <= status.erasedThrough, "the value was written after the proven erasure");
    return toClaim(subjectId, status);
  }

  /**
   * Returns a proven status that suffices or, failing that, the one in the subject's receipt. It
   * throws a RollbackError if an archive reader has no receipt, or only an earlier one.
   */
  async proveStatus(
    subjectId: string,
    { suffices, isEarlier }: ReportedErasure,
    rest: RestOfPage | undefined,
    context: Context,
  ): Promise<ProvenStatus> {
    check(isSubjectId(subjectId), "the id of a subject is malformed");
    const { statuses } = this;
    if (rest && statuses.hasRoute && !suffices(statuses.get(subjectId))) {
      // The later values may all be readable, so they get no request of their own.
      const outdated = statuses.selectOutdated([subjectId, ...rest()]);
      await statuses.update(outdated.slice(0, MAX_SUBJECTS_PER_REQUEST), context);
    }
    const status = statuses.get(subjectId);
    if (suffices(status)) return status;
    // The status is newer than the pin, or a proxy blocks the route for many subjects. A node
    // that serves stale reads may lag behind the one that has reported the erasure.
    const current = linearizable(context);
    const erasure = await this.trust.fetchAccepted(
      () => this.fetchReceipt(subjectId, current),
      current,
    );
    check(erasure.subjectId === subjectId, "the receipt is that of another subject");
    const received = statuses.addReceipt(erasure);
    if (erasure.isFromArchive && isEarlier(received)) throw archiveLacksErasure(subjectId);
    return received;
  }

  /** Returns a receipt whose checkpoint is not accepted yet. `context` must be linearizable. */
  private async fetchReceipt(subjectId: string, context: Context) {
    const path = `/v1/proof/erasure/${subjectId}`;
    const read = async (exchange: Exchange) => {
      const { ok, status, headers } = exchange.response;
      // In a linearizable read, only an archive reader states its size.
      const isFromArchive = !!headers.get("x-scribe-applied");
      const body = await exchange.bytes(ok ? MAX_PROOF_BYTES : MAX_PROBLEM_BYTES);
      if (ok) return { body, isFromArchive };
      const error = errorOfResponse(status, headers, toText(body));
      if (isFromArchive && error.code === "subject_not_found") throw archiveLacksErasure(subjectId);
      throw rejectStrayStatement(path, error);
    };
    let served;
    try {
      served = await this.transport.send({ path, readsStatus: 404 }, context, read);
    } catch (cause) {
      if (!hasCode(cause, "subject_not_found", "no_route")) throw cause;
      throw new VerificationError(
        `verification failed: the server has no receipt for the erasure of subject ${subjectId}`,
        { cause },
      );
    }
    const erasure = await verifyErasure(parseProof(served.body));
    return { ...erasure, isFromArchive: served.isFromArchive };
  }
}

/** This is no violation, because a server that is further may have reported the erasure. */
function archiveLacksErasure(subjectId: string): RollbackError {
  return new RollbackError(
    `subject ${subjectId} was reported as erased, but an archive reader lacks that erasure; repeat the call, or ask a node`,
  );
}

export function subjectsOf(records: LedgerRecord[]): string[] {
  return records.flatMap((record) => parseEnvelope(record.contentType)?.subjectId ?? []);
}

function toClaim(id: string, { erasedThrough }: ProvenStatus): SubjectClaim {
  return { id, erased: true, expired: isExpiry(erasedThrough) };
}
