// Erases subjects, places legal holds, and checks receipts of erasure.

import { fetchPages, newPost } from "./admin.js";
import type { CallOptions } from "./base/async.js";
import { type Data, decodeFile, toText } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { formatJson } from "./base/json.js";
import { isSet, textOf } from "./base/omitted.js";
import { serializable } from "./base/serialize.js";
import { formatNanos } from "./base/time.js";
import { ScribeError, UnprovableError, check, checkArgument } from "./errors.js";
import { addKeyChain } from "./evidence/keychain.js";
import type { Context, Transport } from "./http/transport.js";
import { checkSubject } from "./operation.js";
import { checkOptions } from "./options.js";
import { type Plaintext, finishPlaintextSearch } from "./plaintext.js";
import { MAX_PROOF_BYTES } from "./proven/lineage.js";
import type { Using } from "./proven/prover.js";
import { type Remains, parseRemains } from "./remains.js";
import { isSubjectId } from "./verify/envelope.js";
import { type Erasure, verifyErasure } from "./verify/erasure.js";
import { isExpiry, wasErased } from "./verify/expiry.js";
import { parseProof } from "./verify/inclusion.js";
import { keysForFile } from "./verify/keychain.js";
import { type Checkpoint, type VerifierKeys, parseVerifiers, verifySigned } from "./verify/note.js";

const SUBJECTS = "/v1/admin/subjects";

/** The name of a subject, or the id by which the ledger knows it. */
export type Subject = string | { id: string };

/** A subject, as the server describes it. Each erasure starts a new generation of its keys. */
export interface SubjectStatus {
  subjectId: string;
  /** The last generation whose erasure was ordered, or 0. */
  erasedThrough: number;
  /** The last generation whose keys were then destroyed, or 0. */
  destroyedThrough: number;
  /** A legal hold blocks erasure and expiry. */
  hold: boolean;
  /** Whether the latest erasure was an expiry, which leaves newer values readable. */
  expired: boolean;
  /** Whether the person was ever erased. An expiry does not count. */
  wasErased: boolean;
}

/** A status in the list of `subjects`, with the seq and the time of its entry. */
export interface ListedSubject extends SubjectStatus {
  seq: bigint;
  time: string;
  /** The tenant of a hold, if the server knows it. */
  tenant?: string;
  /** Set if this is no person: "tenant" for a tenant's hold, or "periods" for the count of months. */
  marker?: string;
}

export interface SubjectListOptions extends CallOptions {
  /** Lists only the legal holds. */
  held?: boolean;
}

/** The other subjects of one name that have readable values. */
export interface Namesakes {
  /** Each has `count` such values, of which the first is the entry `seq` with `key`. */
  subjects: { subjectId: string; tenant?: string; count: number; seq: bigint; key: string }[];
  /** Why there may be more. */
  incomplete?: string;
}

/** A verified receipt. It proves that the ledger recorded an erasure, not that no copy remains. */
export interface ErasureReceipt extends SubjectStatus {
  /** The proven name. Only the receipt that `erase` returns for a name has it. */
  subject?: string;
  /** Whether the destruction of the keys is recorded too, and not only the order. */
  complete: boolean;
  /** Why the receipt that `erase` returns is not complete. It is not proven. */
  pendingReason?: string;
  /** When the keys will be destroyed, if that is known. It is not proven. */
  destroyAt?: string;
  /** Set if the erasure leaves, or may leave, readable values of the name. It is not proven. */
  left?: Namesakes;
  /** What stays readable besides values. Only `erase` sets it. */
  remains?: Remains;
  /** The versions without a subject that stay readable. Only `erase` sets it. */
  plaintext?: Plaintext;
  /** The seq of the entry that records the status. `time` is its time. */
  seq: bigint;
  time: string;
  checkpoint: Checkpoint;
  /** The content of a receipt file. */
  json: string;
}

/** A receipt is genuine, but shows only an expiry or a pending erasure. */
export class NotErasedError extends ScribeError {
  override name = "NotErasedError";

  /** @param receipt The verified receipt, for a caller that accepts it. */
  constructor(readonly receipt: ErasureReceipt) {
    super(describeShortfall(receipt));
  }
}

function describeShortfall({ expired, wasErased }: ErasureReceipt): string {
  if (!expired) {
    return "the receipt is for a pending erasure, whose keys are not destroyed yet; fetch a new receipt once they are";
  }
  const expiry = "the receipt is for an expiry, which leaves newer values readable";
  if (!wasErased) return `${expiry}; the subject was not erased`;
  // That erasure does not count, because the receipt shows neither its time nor what it covered.
  return `${expiry}; the subject was erased earlier, but may have been written to since: use the receipt of that erasure, or erase the subject again`;
}

function requireErasure(receipt: ErasureReceipt): ErasureReceipt {
  if (receipt.expired || !receipt.complete) throw new NotErasedError(receipt);
  return receipt;
}

/**
 * Verifies a receipt of erasure offline. Check that it names the subject that you expect. Throws
 * a `NotErasedError` if it shows only an expiry or a pending erasure.
 */
export async function checkErasureReceipt(file: Data, keys: VerifierKeys): Promise<ErasureReceipt> {
  const [verifiers, json] = [parseVerifiers(keys), decodeFile(file)];
  const erasure = await verifyErasure(parseProof(json));
  await verifySigned(erasure.checkpoint, await keysForFile(erasure.checkpoint, verifiers));
  return requireErasure(serializable(toReceipt(erasure, json)));
}

/** The calls about subjects. Without a prover, a receipt is checked under the key that it names. */
export class Subjects {
  constructor(
    private readonly transport: Transport,
    private readonly prover?: Using<"trust" | "known">,
  ) {}

  async describe(subject: Subject, context: Context) {
    const fields = await this.post("describe", subject, context);
    return {
      ...parseStatus(fields),
      liveKeys: Number(fields.uint("live_keys")),
      tenantHold: isSet(fields, "tenant_hold"),
    };
  }

  async *list(options: SubjectListOptions): AsyncGenerator<ListedSubject, void> {
    checkOptions(options, ["signal", "held"]);
    const { held } = options;
    for await (const page of fetchPages(this.transport, SUBJECTS, { held }, options)) {
      yield* page.objects("subjects").map(parseListedSubject);
    }
  }

  async setHold(subject: Subject, hold: boolean, context: Context): Promise<SubjectStatus> {
    return parseStatus(await this.post(hold ? "hold" : "release", subject, context));
  }

  async erase(subject: Subject, allPrefixes: boolean, context: Context): Promise<ErasureReceipt> {
    await this.prover?.trust.load(context);
    const known = this.prover?.known.size ?? 0n;
    const extra = allPrefixes ? { all_prefixes: allPrefixes } : {};
    const fields = await this.post("erase", subject, context, extra);
    const { subjectId, destroyedThrough } = parseStatus(fields);
    const name = fields.has("receipt") ? "receipt" : "pending_receipt";
    if (!fields.has(name)) {
      throw new UnprovableError(
        `the server reports subject ${subjectId} as erased, but no member can sign a receipt; erase it again later`,
      );
    }
    const receipt = await this.accept(formatJson(fields.object(name).members) + "\n", context);
    const isRequested =
      typeof subject === "string" ? receipt.subject === subject : receipt.subjectId === subject.id;
    check(isRequested, "the receipt is that of another subject");
    // Every erasure adds a status, and an older one need not cover the newest values. Nor does
    // an expiry.
    check(
      receipt.wasErased && receipt.destroyedThrough >= destroyedThrough && receipt.seq >= known,
      "the receipt is not that of this erasure",
    );
    if (fields.has("pending_reason")) receipt.pendingReason = fields.string("pending_reason");
    if (fields.has("destroy_at")) receipt.destroyAt = fields.string("destroy_at");
    receipt.remains = parseRemains(fields);
    if (fields.has("left")) {
      receipt.left = parseNamesakes(fields.object("left"));
      const leaves = receipt.left.subjects.length ? "leaves" : "may leave";
      const text = `the erasure of subject ${receipt.subjectId} ${leaves} readable values of the same name; see "left"`;
      this.transport.warn(text);
    }

    receipt.plaintext = await finishPlaintextSearch(this.transport, fields, context);
    return receipt;
  }

  async fetchReceipt(subjectId: string, context: Context): Promise<ErasureReceipt> {
    const path = `/v1/proof/erasure/${checkId(subjectId)}`;
    await this.prover?.trust.load(context);
    const json = toText(await this.transport.get(path, context, MAX_PROOF_BYTES));
    const receipt = await this.accept(json, context);
    check(receipt.subjectId === subjectId, "the receipt is that of another subject");
    return requireErasure(receipt);
  }

  private async accept(json: string, context: Context): Promise<ErasureReceipt> {
    const erasure = await verifyErasure(parseProof(json));
    await this.prover?.trust.accept(erasure.checkpoint, context);
    return addKeyChain(this.transport, toReceipt(erasure, json), context).then(serializable);
  }

  private async post(
    action: string,
    subject: Subject,
    context: Context,
    extra: object = {},
  ): Promise<Fields> {
    const target =
      typeof subject === "object" && subject
        ? { subject_id: checkId(subject.id) }
        : { subject: checkSubject(subject) };
    const request = newPost(`${SUBJECTS}/${action}`, { ...target, ...extra });
    return Fields.parse(
      await this.transport.send(request, context, (exchange) => exchange.bytes(MAX_PROOF_BYTES)),
    );
  }
}

function checkId(id: string): string {
  checkArgument(isSubjectId(id), "the id of a subject must have 32 lower-case hex digits");
  return id;
}

function parseStatus(fields: Fields): SubjectStatus {
  const erasedThrough = Number(fields.uint("erased_through"));
  return {
    subjectId: fields.string("subject_id"),
    erasedThrough,
    destroyedThrough: Number(fields.uint("destroyed_through")),
    hold: fields.boolean("hold"),
    expired: isExpiry(erasedThrough),
    wasErased: wasErased(erasedThrough),
  };
}

function parseListedSubject(fields: Fields): ListedSubject {
  return serializable({
    ...parseStatus(fields),
    seq: fields.uint("seq"),
    time: fields.string("time"),
    tenant: textOf(fields, "tenant"),
    marker: textOf(fields, "marker"),
  });
}

function parseNamesakes(fields: Fields): Namesakes {
  const subjects = fields.objects("subjects").map((subject) => ({
    subjectId: subject.string("subject_id"),
    tenant: textOf(subject, "tenant"),
    count: Number(subject.uint("count")),
    seq: subject.uint("seq"),
    key: subject.string("key"),
  }));
  return serializable({ subjects, incomplete: textOf(fields, "incomplete") });
}

function toReceipt(erasure: Erasure, json: string): ErasureReceipt {
  const { subjectId, name, erasedThrough, destroyedThrough, hold, record, checkpoint } = erasure;
  return {
    subjectId,
    subject: name,
    erasedThrough,
    destroyedThrough,
    hold,
    expired: isExpiry(erasedThrough),
    wasErased: wasErased(erasedThrough),
    complete: destroyedThrough === erasedThrough,
    seq: record.seq,
    time: formatNanos(record.time),
    checkpoint: { ...checkpoint },
    json,
  };
}
