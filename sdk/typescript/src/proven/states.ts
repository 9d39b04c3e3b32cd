// Fetches and verifies state proofs: docs/reference/format/state-proof.md.

import type { ByteString } from "../base/bytes.js";
import { ServerError, check, hasCode } from "../errors.js";
import { explainMissingRoute } from "../http/problem.js";
import type { Context, Request, Transport } from "../http/transport.js";
import {
  MEDIA_TYPE,
  type StateRequest,
  decodeProof,
  encodeRequest,
  encodeView,
} from "../verify/stateproof/codec.js";
import type { State } from "../verify/stateproof/state.js";
import { type View, verifyState } from "../verify/stateproof/view.js";
import type { Access } from "./access.js";
import { Declined } from "./driver.js";
import type { Freshness } from "./freshness.js";
import type { KnownEntries } from "./known.js";
import { MAX_PAGE_BYTES, min } from "./records.js";
import { repeatIfRetired } from "./retired.js";
import type { Trust } from "./trust.js";

/** These statuses decline a state proof. Another proof gives the result, or a better reason. */
const DECLINED = [400, 403, 409, 413, 414, 431];

/** The view that a request names, also as a query parameter, and the check of its response. */
export interface Offer {
  encoded: ByteString;
  parameter: string;
  accept(body: Uint8Array, context: Context): Promise<State | Declined>;
}

export class StateProver {
  /** A view with the history in which it is valid. `size` is that of its newest checkpoint. */
  private held?: { view: View; history: string; size: bigint };

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
    private readonly known: Pick<KnownEntries, "size" | "currentCheckpoint">,
    private readonly access: Pick<Access, "markUnlimited">,
    private readonly freshness: Pick<Freshness, "maxAgeMs" | "checkAge" | "rememberTime">,
  ) {}

  /** Returns a state that satisfies a request and is current. It asks for `following` more entries. */
  async prove(request: StateRequest, context: Context, following = 0n): Promise<State | Declined> {
    const { asOf } = request;
    const offer = this.offer();
    const atLeast = min(this.known.size, asOf);
    // A checkpoint that covers only the requested keys could be too old.
    if (this.freshness.maxAgeMs !== undefined && atLeast !== asOf)
      request = { ...request, wholeLedger: true };
    const body = encodeRequest(request, atLeast, offer.encoded);
    const path = "/v1/proof/state" + (following > 0n ? `?following=${following}` : "");
    const post = { path, headers: { "content-type": MEDIA_TYPE }, body };
    const state = await this.send({ ...post, method: "POST" }, offer, context, MAX_PAGE_BYTES);
    if (state instanceof Declined) {
      // The ledger may lack known entries. A segment proof would make it append others in their
      // place, and so turn a rollback into a fork.
      if (hasCode(state.cause, "bad_request")) await this.known.currentCheckpoint(context);
      return state;
    }
    const { size, checkpoint } = state.proof;
    check(size >= atLeast, "the proof covers fewer entries than are known to exist");
    check(size === min(checkpoint.size, asOf), "the proof is for another state than requested");
    // Later entries cannot change a result as of an earlier seq, so it has no age.
    if (size !== asOf) await this.freshness.checkAge(size, context);
    return state;
  }

  /** Returns the verified response to a GET whose path already has a query. */
  get(path: string, context: Context, maxBytes: number): Promise<State | Declined> {
    const offer = this.offer();
    return this.send({ path: `${path}&view=${offer.parameter}` }, offer, context, maxBytes);
  }

  offer(): Offer {
    const { trust, access } = this;
    const { history, size: since } = trust;
    const valid = () => (this.held?.history === trust.history ? this.held : undefined);
    const held = valid()?.view ?? new Map<bigint, never>();
    const encoded = encodeView(since, held.keys());
    const parameter = btoa(encoded).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
    const accept: Offer["accept"] = async (body, context) => {
      const proof = decodeProof(body);
      await trust.acceptProof(proof, since, context);
      const isCurrent = trust.isCurrent(history, proof.checkpoint);
      // The proof may omit entries of a view that has become invalid.
      if (held.size > 0 && !isCurrent) return new Declined();
      const [{ state, view }, { size }] = [verifyState(proof, held), proof.checkpoint];
      if (view !== held && isCurrent && size >= (valid()?.size ?? 0n))
        this.held = { view, history: trust.history, size };
      access.markUnlimited(since);
      this.freshness.rememberTime(state.unsorted.at(-1));
      return state;
    };
    return { encoded, parameter, accept };
  }

  private send(request: Request, offer: Offer, context: Context, maxBytes: number) {
    return repeatIfRetired(() => this.sendOnce(request, offer, context, maxBytes));
  }

  private async sendOnce(request: Request, offer: Offer, context: Context, maxBytes: number) {
    let body;
    try {
      body = await this.transport.send(request, context, (exchange) => {
        const isState = exchange.response.headers.get("content-type") === MEDIA_TYPE;
        return isState ? exchange.bytes(maxBytes) : undefined;
      });
    } catch (error) {
      const hasDeclined = error instanceof ServerError && DECLINED.includes(error.status);
      if (!hasDeclined || hasCode(error, "history_changed")) explainMissingRoute(error);
      return new Declined(error);
    }
    // The route of a query declines by responding in JSON.
    return body ? offer.accept(body, context) : new Declined();
  }
}
