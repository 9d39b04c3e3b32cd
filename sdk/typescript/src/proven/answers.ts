// Asks for signed answers, and applies the rules for a client to them.

import { type ByteString, type Bytes, toText } from "../base/bytes.js";
import { compare } from "../base/keyrange.js";
import { RollbackError, check, hasCode } from "../errors.js";
import { explainMissingRoute } from "../http/problem.js";
import { linearizable } from "../http/stale.js";
import type { Context, Transport } from "../http/transport.js";
import { isOnlyErasedSigned } from "../verify/onlyerased.js";
import type { LedgerRecord } from "../verify/record.js";
import {
  ANSWER_TYPE,
  MAX_QUESTION_BYTES,
  type Question,
  type Reply,
  decodeQuestion,
  decodeReply,
  encodeAnswerRequest,
  encodeQuestion,
  verifyClaim,
} from "../verify/stateproof/answer.js";
import { type Shown, type View, addSegments, verifyShown } from "../verify/stateproof/view.js";
import type { Access } from "./access.js";
import type { AnswerLog } from "./answerlog.js";
import type { ReadKind } from "./choice.js";
import type { Freshness } from "./freshness.js";
import type { KnownEntries } from "./known.js";
import { MAX_PAGE_BYTES, max, min } from "./records.js";
import { repeatIfRetired } from "./retired.js";
import type { Trust } from "./trust.js";

export type Answer = Shown & ReturnType<typeof verifyClaim>;

/** Returns the newest version of each key below a seq, or undefined if a proof lacks any of them. */
export type FindBefore = (
  keys: ByteString[],
  seq: bigint,
) => (LedgerRecord | undefined)[] | undefined;

/** Sends an encoded request, and returns the unverified reply. */
export function requestAnswer(transport: Transport, body: Bytes, context: Context, query: string) {
  const request = { path: "/v1/proof/answer" + query, headers: { "content-type": ANSWER_TYPE } };
  return transport
    .send({ ...request, method: "POST", body }, context, (exchange) =>
      exchange.bytes(MAX_PAGE_BYTES),
    )
    .then(decodeReply, explainMissingRoute);
}

export class Answers {
  /** Verified segment records, with the history in which they are valid. */
  private held?: { view: View; history: string };

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
    private readonly known: Pick<KnownEntries, "size">,
    private readonly access: Pick<Access, "verifyAnswer">,
    private readonly freshness: Pick<Freshness, "isRecent" | "checkTime">,
    private readonly log: AnswerLog,
  ) {}

  /**
   * Returns a verified answer that is no older than anything that the client has accepted. It
   * rejects the answer unless `read` may rest on one.
   */
  async ask(read: ReadKind, question: Question, context: Context): Promise<Answer> {
    const atLeast = min(max(this.known.size, question.atLeast ?? 0n), question.asOf);
    const encoded = encodeQuestion({ ...question, atLeast }, !!context.stale);
    const answer = await repeatIfRetired(async () => {
      const shown = await this.fetch([], encoded, context).catch((error: unknown) => {
        const isStray = hasCode(error, "index_not_found") && question.kind !== "query";
        check(!isStray, "the server withholds a proof");
        throw error;
      });
      return this.verify(read, shown, question, encoded, context);
    });
    const { checkpoint, size } = answer.proof;
    // A failover or an accepted loss lowers the known size.
    if (checkpoint.size < min(atLeast, this.known.size)) {
      if (context.stale) return this.ask(read, question, linearizable(context));
      const sizes = `it shows ${checkpoint.size} entries, but ${atLeast} are known to exist`;
      throw new RollbackError(`the server is behind, or was rolled back: ${sizes}`);
    }
    if (size === question.asOf || size !== checkpoint.size) return answer;
    // A stale answer has the time of its newest entry, so it is old on an idle ledger.
    if (context.stale && !this.freshness.isRecent(answer.time))
      return this.ask(read, question, linearizable(context));
    this.freshness.checkTime(answer.time);
    return answer;
  }

  /** Proves those of the puts and deletes with these seqs that the server shows. */
  include(seqs: bigint[], context: Context, query = ""): Promise<Reply & Shown> {
    return repeatIfRetired(() => this.fetch([...new Set(seqs)].sort(compare), "", context, query));
  }

  /** Verifies the entries that came with a receipt. `since` is the pin that the write has named. */
  async acceptAttached(body: Uint8Array, since: bigint, context: Context): Promise<Reply & Shown> {
    const reply = decodeReply(body);
    await this.trust.acceptProof(reply.proof, since, context, true);
    return { ...reply, ...verifyShown(reply.proof, new Map()) };
  }

  /** Verifies the signed versions that came with the receipts of one or more writes. */
  async verifyDependents(shown: Reply & Shown, context: Context): Promise<FindBefore | undefined> {
    // The question about a large write can be too long to keep. The client then asks in parts.
    if (shown.question.length > MAX_QUESTION_BYTES) return undefined;
    const question = decodeQuestion(shown.question);
    const { results } = await this.verify("key", shown, question, shown.question, context);
    const found = new Map(
      question.items.map(({ key, before }, i) => [`${before} ${key}`, results[i]]),
    );
    return (keys, seq) => {
      const items = keys.map((key) => `${seq} ${key}`);
      return items.every((item) => found.has(item))
        ? items.map((item) => found.get(item))
        : undefined;
    };
  }

  private async verify(
    read: ReadKind,
    shown: Reply & Shown,
    q: Question,
    encoded: string,
    context: Context,
  ) {
    const claim = verifyClaim(shown, shown.proven, q, encoded);
    const statement = { ...shown.proof.checkpoint, note: claim.note };
    await this.trust.verifyStatement(statement, "answer", context);
    await this.access.verifyAnswer(read, claim.prefixes, claim.range, context);
    const signatures = toText(shown.signatures);
    await this.log.keep(claim.statement, signatures);
    if (claim.query?.coverage.uncovered) {
      const keys = this.trust.keysFor(statement);
      const isSigned = await isOnlyErasedSigned(claim.statement, signatures, statement, keys);
      if (isSigned) claim.query.coverage.onlyErased = true;
    }
    return { ...shown, ...claim };
  }

  private async fetch(
    seqs: bigint[],
    question: string,
    context: Context,
    query = "",
  ): Promise<Reply & Shown> {
    const { transport, trust } = this;
    const [{ size: since, history }, held] = [trust, this.view];
    const body = encodeAnswerRequest(since, [...held.keys()], seqs, question);
    const reply = await requestAnswer(transport, body, context, query);
    check(!reply.question, "the server answers another question");
    await trust.acceptProof(reply.proof, since, context);
    const isCurrent = trust.isCurrent(history, reply.proof.checkpoint);
    if (!isCurrent && held.size > 0) {
      this.held = undefined;
      return this.fetch(seqs, question, context, query);
    }
    const shown = verifyShown(reply.proof, held);
    if (isCurrent)
      this.held = { view: addSegments(this.view, shown.added), history: trust.history };
    return { ...reply, ...shown };
  }

  private get view(): View {
    return this.held?.history === this.trust.history ? this.held.view : new Map();
  }
}
