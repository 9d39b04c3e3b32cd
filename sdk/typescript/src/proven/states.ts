// Verified reads first ask for a state proof or, if the access key has prefixes, for a proof from
// extracts. Where there is none, they use the JSON proofs, which prove the same in more requests.

import type { ByteString } from "../base/bytes.js";
import { ServerError, check, hasCode } from "../errors.js";
import { mayBeBlocked } from "../http/problem.js";
import type { Context, Request } from "../http/transport.js";
import type { ExtractKind } from "../verify/extract.js";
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
/** The statuses of an older node. */
const UNSUPPORTED = [404, 405, 415];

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
  /** When a state proof was last forbidden, unless one has been served since. */
  private forbiddenAt?: number;

  constructor(private readonly prover: Prover) {}

  /** Whether the server treats the access key as one with prefixes. This is not proven. */
  get isForbidden(): boolean {
    return this.forbiddenAt !== undefined;
  }

  /** Returns a state that satisfies a request and is current. */
  async prove(request: StateRequest, context: Context): Promise<State | undefined> {
    const state = await this.proveFromSegments(request, context);
    return state ?? (this.isForbidden ? this.proveFromExtracts(request, context) : undefined);
  }

  /** Is like `prove` for an access key with prefixes. */
  proveFromExtracts(request: StateRequest, context: Context): Promise<State | undefined> {
    const { asOf } = request;
    return this.prover.proveExtract(asOf, async (atLeast, isRepeat) => {
      const wholeLedger = request.wholeLedger || isRepeat;
      const newRequest = post("/v1/proof/extract", { ...request, wholeLedger }, atLeast);
      const state = await this.exchange(newRequest, context, MAX_PAGE_BYTES, "versions");
      const isRequested = !state || state.size === min(state.proof.sorted, asOf);
      check(isRequested, "the proof is for another state than requested");
      return state;
    });
  }

  /** Is like `exchange` for a GET whose path already has a query. */
  get(path: string, context: Context, maxBytes: number, kind?: ExtractKind) {
    const newRequest = (held: ByteString) => {
      const view = btoa(held).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
      return { path: `${path}&view=${view}` };
    };
    // No later proof uses the extract of such a route.
    return this.exchange(newRequest, context, maxBytes, kind, !kind);
  }

  private async proveFromSegments(request: StateRequest, context: Context) {
    const { prover } = this;
    const { asOf } = request;
    const atLeast = min(prover.knownSize, asOf);
    // A checkpoint that covers only the requested keys could be too old.
    if (prover.maxAgeMs !== undefined && atLeast !== asOf)
      request = { ...request, wholeLedger: true };
    const newRequest = post("/v1/proof/state", request, atLeast);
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
  private async exchange(
    newRequest: (view: ByteString) => Request,
    context: Context,
    maxBytes: number,
    kind?: ExtractKind,
    usesView = true,
  ): Promise<State | undefined> {
    const { trust, access } = this.prover;
    const isPaused = (since = -Infinity) => performance.now() - since < PAUSE_MS;
    if (access.isLimitProven || (!kind && isPaused(this.forbiddenAt))) return undefined;
    const mayHaveExtracts = access.hasExtracts || access.hasSeenExtract;
    if (isPaused(this.pausedAt) && !(mayHaveExtracts && this.isForbidden)) return undefined;
    const [{ era, size: since }, held] = [trust, usesView ? this.validView() : undefined];
    const view = held?.view ?? new Map<bigint, never>();
    const request = newRequest(encodeView(since, view.keys()));
    const body = await this.send(request, context, maxBytes, kind);
    if (!body) return undefined;
    const proof = decodeProof(body);
    const { checkpoint, consistency } = proof;
    const { origin, size } = checkpoint;
    const hint = consistency.length > 0 ? { since, proof: consistency } : undefined;
    await trust.accept(checkpoint, context, hint, kind && proof.size);
    // The proof may omit entries of a view that has become invalid.
    if (held && !(this.isValid(held) && origin === held.origin)) return undefined;

    const { state, view: next } = verifyState(proof, view, kind);
    const learned = { view: next, origin, era, size };
    if (
      usesView &&
      next !== view &&
      this.isValid(learned) &&
      size >= (this.validView()?.size ?? 0n)
    )
      this.held = learned;
    if (kind) access.hasSeenExtract = true;
    else {
      access.markUnlimited(since);
      this.forbiddenAt = undefined;
    }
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

  private async send(request: Request, context: Context, maxBytes: number, kind?: ExtractKind) {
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
      // The ledger may lack entries that are known to exist. Its checkpoint exposes a rollback.
      if (kind && status === 400) await this.prover.currentCheckpoint(context);
      // No other route gives an access key with prefixes the reason.
      if (kind === "query" && DECLINED.includes(status) && !hasCode(error, "proof_unavailable"))
        throw error;
      if (status === 403 && !kind) this.forbiddenAt = performance.now();
      if (status === 403 || DECLINED.includes(status)) return undefined;
      if (!UNSUPPORTED.includes(status) && !mayBeBlocked(error)) throw error;
    }
    // A node without extracts may still have state proofs.
    if (!kind || this.isForbidden) this.pausedAt = performance.now();
    return undefined;
  }
}

function post(path: string, request: StateRequest, atLeast: bigint) {
  return (view: ByteString): Request => ({
    method: "POST",
    path,
    headers: { "content-type": MEDIA_TYPE },
    body: encodeRequest(request, atLeast, view),
  });
}
