// Obtains the proof that `chooseProof` selects, and asks it again when the server declines.

import type { Listed } from "../entry.js";
import { ForbiddenError, InconclusiveError, UnprovableError, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Target } from "../reader.js";
import type { Access } from "./access.js";
import {
  type ProofChoice,
  type ProofKind,
  type ProofRequest,
  type ReadKind,
  type ReadPoint,
  chooseProof,
} from "./choice.js";
import { proofFailure } from "./failure.js";

/** The result of an attempt whose proof the server does not provide. */
export class Declined {
  /** `cause` is the server's error, if it has sent one. */
  constructor(readonly cause?: unknown) {}
}

/** How one read fetches and verifies each proof. An attempt never decides what comes next. */
export type Attempts<T> = Partial<Record<ProofKind, () => Promise<T | Declined>>>;

/** The verified entries of a list. They end early if the server declines the proof of a page. */
export type ProvenList = AsyncGenerator<Listed, Declined | undefined>;

/** A verified result, with the choice that has produced it. */
export interface Obtained<T> extends ProofChoice {
  result: T;
}

/** Describes a read for `chooseProof`. */
export function requestOf(read: ReadKind, target: Target): ProofRequest {
  return { read, at: pointOf(target) };
}

function pointOf({ seq, time, isExact }: Target): ReadPoint {
  if (isExact) return "version";
  if (time !== undefined) return "time";
  return seq === undefined ? "newest" : "seq";
}

/**
 * Drives the proofs of one read. The steps of a read share a driver, so that no step asks again for
 * a proof that the server has declined.
 */
export class ProofDriver {
  private readonly declined: ProofKind[] = [];
  /** Why the server has declined a signed answer. The read fails with it if no proof is left. */
  private answerError?: unknown;

  constructor(
    private readonly access: Pick<Access, "scope" | "era" | "options" | "load" | "warnIfUnlimited">,
    private readonly context: Context,
  ) {}

  /** Returns the driver of a step that may ask again for the full proofs that others did not get. */
  forStep(): ProofDriver {
    const step = new ProofDriver(this.access, this.context);
    step.answerError = this.answerError;
    return step;
  }

  /** Runs the attempt of the chosen proof, until one is not declined. */
  async obtain<T>(request: ProofRequest, attempts: Attempts<T>): Promise<Obtained<T>> {
    let hasFollowedScope = false;
    for (;;) {
      // Inclusion suits every access key, and also works with a server that cannot prove a scope.
      if (this.choose(request)?.proof !== "inclusion") await this.access.load(this.context);
      const choice = this.choose(request);
      const attempt = choice && attempts[choice.proof];
      if (!attempt) throw this.answerError ?? new UnprovableError(SCOPE_CHANGED);
      if (isFull(choice)) this.access.warnIfUnlimited();

      const { era } = this.access;
      let result: T | Declined;
      try {
        result = await attempt();
      } catch (error) {
        // The client has taken over an accepted loss, but the attempt was held to the lost history.
        if (era !== this.access.era) continue;
        // The attempts of inclusion and state proofs return `Declined`. Segment proofs and bundles
        // are never declined, because this client has no attempt that could follow them.
        if (choice.proof === "answer" && hasCode(error, "cannot_sign")) {
          await this.decline(choice, error);
          continue;
        }
        // An access key can gain or lose its prefixes at any time. The read follows only one such
        // change, or a server could keep it going forever.
        await this.reloadScopeIfForbidden(choice, error);
        const hasScopeChanged = this.choose(request)?.proof !== choice.proof;
        if (!hasScopeChanged || hasFollowedScope) throw this.explain(choice, error);
        hasFollowedScope = true;
        continue;
      }
      if (!(result instanceof Declined)) {
        return { proof: choice.proof, guarantee: choice.guarantee, result };
      }
      await this.decline(choice, result.cause);
    }
  }

  /**
   * Is like `obtain` for a list, whose first entry decides. An entry gets the guarantee of the
   * choice, unless a step with a choice of its own has proven it. If a later page is declined, the
   * next attempt must continue after the entries that were yielded.
   */
  async *obtainList(
    request: ProofRequest,
    lists: Partial<Record<ProofKind, () => ProvenList>>,
  ): AsyncGenerator<Listed, undefined> {
    const attempts: Attempts<StartedList> = {};
    for (const [proof, open] of Object.entries(lists)) {
      attempts[proof as ProofKind] = () => startList(open());
    }
    let era: number | undefined; // That of the entries so far.
    const checkEra = () => {
      if (era !== undefined && era !== this.access.era) throw new InconclusiveError(LISTED_LOST);
    };
    for (;;) {
      const choice = await this.obtain(request, attempts);
      let step = choice.result.first;
      try {
        while (!step.done) {
          checkEra();
          era = this.access.era;
          yield { ...choice.guarantee, ...step.value };
          step = await choice.result.rest.next();
        }
      } catch (error) {
        checkEra();
        throw this.explain(choice, error);
      }
      checkEra();
      if (!step.value) return;
      // If the access key has gained prefixes, signed answers would continue with fewer keys.
      this.declined.push("answer");
      await this.decline(choice, step.value.cause);
    }
  }

  private choose(request: ProofRequest): ProofChoice | undefined {
    return chooseProof(request, this.access.scope, this.access.options, this.declined);
  }

  private async decline(choice: ProofChoice, cause: unknown): Promise<void> {
    this.declined.push(choice.proof);
    if (choice.proof === "answer") this.answerError = cause;
    await this.reloadScopeIfForbidden(choice, cause);
  }

  /** A forbidden full proof suggests that the access key has prefixes, which must be proven. */
  private async reloadScopeIfForbidden(choice: ProofChoice, error: unknown): Promise<void> {
    const mayBeOutdated = isFull(choice) && error instanceof ForbiddenError;
    if (mayBeOutdated) await this.access.load(this.context, true);
  }

  /** Returns the error of a read whose attempt has failed. */
  private explain(choice: ProofChoice, error: unknown): unknown {
    // The weaker proofs are forbidden only if the read itself is, so their errors stand.
    if (!isFull(choice)) return error;
    // Behind a gateway that adds an access key with prefixes, only signed answers are allowed. The
    // reason for the failure is then that no member signs, which a watch outlasts.
    const hasNoSubstitute = error instanceof ForbiddenError && this.answerError !== undefined;
    return hasNoSubstitute ? this.answerError : proofFailure(error);
  }
}

export const LISTED_LOST = "the list may have entries that were lost since; repeat it";
const SCOPE_CHANGED = "the access key's prefixes have changed during the read; repeat it";

/** Reports whether a proof shows by itself that a result is complete and current. */
function isFull({ guarantee }: ProofChoice): boolean {
  return guarantee.proven === "current" && !guarantee.signed;
}

interface StartedList {
  first: IteratorResult<Listed, Declined | undefined>;
  rest: ProvenList;
}

async function startList(list: ProvenList): Promise<StartedList | Declined> {
  const first = await list.next();
  return first.value instanceof Declined ? first.value : { first, rest: list };
}
