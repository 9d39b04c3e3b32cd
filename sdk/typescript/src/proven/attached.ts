// The proofs that come with a receipt: docs/reference/format/answer.md#proofs-of-writes.

import type { ByteString } from "../base/bytes.js";
import type { Context } from "../http/transport.js";
import type { Reply } from "../verify/stateproof/answer.js";
import { State } from "../verify/stateproof/state.js";
import type { Shown } from "../verify/stateproof/view.js";
import type { Claim } from "../writes.js";
import type { Access } from "./access.js";
import type { FindBefore } from "./answers.js";
import { type ProofChoice, type ProofKind, chooseProof } from "./choice.js";
import type { Using } from "./prover.js";
import { ignoreIfRetired } from "./retired.js";
import type { Offer } from "./states.js";

/** A longer view could make a proxy reject the write's URL. */
const MAX_VIEW_LENGTH = 2048;

type Prover = Using<"trust" | "access" | "answers" | "states">;

/** Loads the trust state, and chooses the proofs that a write or a list of writes asks for. */
export async function requestProofs(
  prover: Prover,
  prove: boolean,
  hasDependentKeys: boolean,
  context: Context,
): Promise<AttachedProofs> {
  await prover.trust.loadOnce(context);
  if (hasDependentKeys) await prover.access.load(context);
  // The receipt can bring the proof of the versions that the write depends on.
  const kind = hasDependentKeys ? chooseForConditions(prover.access)?.proof : undefined;
  return new AttachedProofs(prover, kind, prove, context);
}

/** Returns the first choice for the state before a write, which its conditions are about. */
export function chooseForConditions({ scope, options }: Access): ProofChoice | undefined {
  return chooseProof({ read: "key", at: "seq" }, scope, options, []);
}

/** Verifies the proofs of a response once, however many of its receipts share them. */
export class AttachedProofs {
  /** The parameters of the request. */
  readonly query: { prove: string; since: bigint; view?: string };
  private readonly offer?: Offer;
  // The keys are the encoded proofs, because a write that is sent again gets new ones.
  private readonly entries = new Map<Uint8Array, Promise<(Reply & Shown) | undefined>>();
  private readonly versions = new Map<Uint8Array, Promise<FindBefore | undefined>>();

  /** `kind` is the proof of the versions that the writes depend on, if there are any. */
  constructor(
    private readonly prover: Prover,
    kind: ProofKind | undefined,
    prove: boolean,
    private readonly context: Context,
  ) {
    this.offer = kind === "state" ? prover.states.offer() : undefined;
    const view = this.offer?.parameter;
    this.query = {
      prove: toProveParameter(kind, prove),
      since: prover.trust.size,
      view: view && view.length <= MAX_VIEW_LENGTH ? view : undefined,
    };
  }

  /** Returns the verified entries that came with a receipt, if there are any. */
  async acceptEntries({ answer }: Claim): Promise<(Reply & Shown) | undefined> {
    if (!answer) return undefined;
    const { answers } = this.prover;
    return computeOnce(this.entries, answer, () =>
      answers.acceptAttached(answer, this.query.since, this.context).catch(ignoreIfRetired),
    );
  }

  /** Returns the newest version of each key before a write, if its receipt proves them all. */
  async findPreceding(claim: Claim, keys: ByteString[]): Promise<ReturnType<FindBefore>> {
    const { offer } = this;
    const body = offer ? claim.state : claim.answer;
    if (!body) return undefined;
    const findBefore = await computeOnce(this.versions, body, () =>
      offer ? this.acceptState(offer, body) : this.acceptSigned(claim),
    );
    return findBefore?.(keys, claim.seq);
  }

  private async acceptState(offer: Offer, body: Uint8Array): Promise<FindBefore | undefined> {
    const state = await offer.accept(body, this.context).catch(ignoreIfRetired);
    return state instanceof State ? state.findAllBefore.bind(state) : undefined;
  }

  private async acceptSigned(claim: Claim): Promise<FindBefore | undefined> {
    const { access, answers } = this.prover;
    const shown = await this.acceptEntries(claim);
    if (!shown?.question) return undefined;
    // The access key may have lost its prefixes since the write was sent.
    const ignore = (error: unknown) => (access.usesAnswers ? ignoreIfRetired(error) : undefined);
    return answers.verifyDependents(shown, this.context).catch(ignore);
  }
}

/** Returns which proofs the receipt should have. `kind` is the proof of its conditions. */
function toProveParameter(kind: ProofKind | undefined, prove: boolean): string {
  if (kind === "state") return "state";
  if (kind === "answer") return "signed";
  return prove ? "entries" : "encrypted";
}

function computeOnce<K, V>(results: Map<K, V>, key: K, compute: () => V): V {
  const result = results.get(key) ?? compute();
  results.set(key, result);
  return result;
}
