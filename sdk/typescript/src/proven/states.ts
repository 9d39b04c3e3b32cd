// Verified reads first ask for a state proof. Where there is none, they use the JSON proofs, which
// prove the same in more requests. This module alone decides between the two.

import type { ByteString } from "../base/bytes.js";
import { ServerError, check, hasCode } from "../errors.js";
import { mayBeBlocked } from "../http/problem.js";
import type { Context, Request } from "../http/transport.js";
import {
  MEDIA_TYPE,
  type StateRequest,
  decodeProof,
  encodeRequest,
  encodeView,
} from "../verify/stateproof/codec.js";
import type { State } from "../verify/stateproof/state.js";
import { type View, verifyState } from "../verify/stateproof/view.js";
import type { Prover } from "./prover.js";
import { MAX_PAGE_BYTES, min } from "./records.js";

/** How long a client asks for no state proof after it has met a node that has none for it. */
const PAUSE_MS = 60_000;
/** With these statuses, the JSON routes give the result, or a better reason. */
const DECLINED = [400, 409, 413, 414, 431];
/** The statuses of an older node, and of an access key with prefixes. */
const UNSUPPORTED = [403, 404, 405, 415];

/** A view with the history in which it is valid. `size` is that of its newest checkpoint. */
interface HeldView {
  view: View;
  origin: string;
  era: number;
  size: bigint;
}

/** Fetches and verifies state proofs. Its methods return undefined if the server offers none. */
export class StateProver {
  /** Never modified, so that each call in flight keeps the view that its request has named. */
  private held?: HeldView;
  private pausedAt = -Infinity;

  constructor(private readonly prover: Prover) {}

  /** Returns a state that satisfies a request and is current. */
  async prove(request: StateRequest, context: Context): Promise<State | undefined> {
    const { prover } = this;
    const { asOf } = request;
    const atLeast = min(prover.knownSize, asOf);
    // A checkpoint that covers only the requested keys could be too old.
    if (prover.maxAgeMs !== undefined && atLeast !== asOf)
      request = { ...request, wholeLedger: true };
    const newRequest = (view: ByteString): Request => ({
      method: "POST",
      path: "/v1/proof/state",
      headers: { "content-type": MEDIA_TYPE },
      body: encodeRequest(request, atLeast, view),
    });
    const state = await this.exchange(newRequest, context, MAX_PAGE_BYTES);
    if (!state) return undefined;
    const { size, checkpoint } = state.proof;
    check(size >= atLeast, "the proof covers fewer entries than are known to exist");
    check(size === min(checkpoint.size, asOf), "the proof is for another state than requested");
    // Later entries cannot change a result as of an earlier seq, so it has no age.
    if (size !== asOf) await prover.checkAge(size, context);
    return state;
  }

  /** Sends a request with the client's view, and verifies the proof and its checkpoint. */
  async exchange(
    newRequest: (view: ByteString) => Request,
    context: Context,
    maxBytes: number,
  ): Promise<State | undefined> {
    const { trust, access } = this.prover;
    if (performance.now() - this.pausedAt < PAUSE_MS || access.isLimitProven) return undefined;
    const [{ era, size: since }, held] = [trust, this.validView()];
    const view = held?.view ?? new Map<bigint, never>();
    const body = await this.send(newRequest(encodeView(since, view.keys())), context, maxBytes);
    if (!body) return undefined;
    const proof = decodeProof(body);
    const { checkpoint, consistency } = proof;
    const { origin, size } = checkpoint;
    const hint = consistency.length > 0 ? { since, proof: consistency } : undefined;
    await trust.accept(checkpoint, context, hint);
    // The proof may omit entries of a view that has become invalid.
    if (held && !(this.isValid(held) && origin === held.origin)) return undefined;

    const { state, view: next } = verifyState(proof, view);
    const learned = { view: next, origin, era, size };
    if (next !== view && this.isValid(learned) && size >= (this.validView()?.size ?? 0n))
      this.held = learned;
    access.markAllowed(since);
    this.prover.rememberTime(state.unsorted.at(-1));
    return state;
  }

  private validView(): HeldView | undefined {
    return this.held && this.isValid(this.held) ? this.held : undefined;
  }

  private isValid({ era, origin }: HeldView): boolean {
    const { trust } = this.prover;
    return era === trust.era && origin === trust.pin?.origin;
  }

  private async send(request: Request, context: Context, maxBytes: number) {
    try {
      const body = await this.prover.transport.send(
        { ...request, hasFallback: true },
        context,
        // An older node ignores the view of an index query.
        (exchange) =>
          exchange.response.headers.get("content-type") === MEDIA_TYPE
            ? exchange.bytes(maxBytes)
            : undefined,
      );
      if (body) return body;
    } catch (error) {
      const status = error instanceof ServerError ? error.status : 0;
      const isAnswer: boolean = hasCode(error, "history_changed", "index_not_found");
      if (isAnswer || context.signal?.aborted) throw error;
      if (DECLINED.includes(status)) return undefined;
      if (!UNSUPPORTED.includes(status) && !mayBeBlocked(error)) throw error;
    }
    this.pausedAt = performance.now();
    return undefined;
  }
}
