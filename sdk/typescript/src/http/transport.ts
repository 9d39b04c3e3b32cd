import { type CallOptions, abortable, backoff, sleep } from "../base/async.js";
import { type ByteString, type Data, toText } from "../base/bytes.js";
import { Notifier } from "../base/notifier.js";
import { isBrowser } from "../base/runtime.js";
import {
  OutcomeUnknownError,
  ProtocolError,
  RollbackError,
  ServerError,
  UnavailableError,
  VerificationError,
  checkArgument,
  forgottenOutcome,
  hasCode,
  isControlFlow,
} from "../errors.js";
import { describeAttempt } from "./attempt.js";
import { type AccessKeySource, Credentials, type Presented } from "./credentials.js";
import { chooseSend } from "./direct.js";
import { Exchange } from "./exchange.js";
import type { Fetch, Reply } from "./fetch.js";
import { checkForm } from "./foreign.js";
import { Generations, OUTDATED } from "./generations.js";
import { Leader } from "./leader.js";
import { type Attempt, type Decision, decide } from "./outcome.js";
import {
  describeFailure,
  errorOfResponse,
  isHandshakeFailure,
  mayBeBlocked,
  rejectStrayStatement,
} from "./problem.js";
import { RedirectError, fetchWithoutRedirects } from "./redirect.js";
import { type FirstAttempt, type Instant, describeResend, readClocks } from "./resend.js";
import { Sendings } from "./sendings.js";
import { type Staleness, checkNotBehind, isFromArchive, sendStale } from "./stale.js";
import {
  type Guard,
  Suspects,
  awaitsFirstCheckpoint,
  explainChecks,
  isFailedCheck,
  isFinalCheck,
} from "./suspects.js";
import { isCompressible } from "./truncation.js";
import { isPlain, parseEndpoint, toHeaderValue } from "./url.js";
import { Watchdog } from "./watchdog.js";

export interface TransportOptions {
  /**
   * An access key, the content of its file, or a source such as `accessKeyFile(path)`. It is never
   * sent over plain HTTP off the machine.
   */
  accessKey?: Data | AccessKeySource;
  /** Replaces the User-Agent header. It has no effect in a browser. */
  userAgent?: string;
  /** How often a call tries each endpoint. The default is 5, and 1 disables retries. */
  attempts?: number;
  /** Limits one attempt, or the wait for each chunk of a stream. The default is one minute. */
  timeoutMs?: number;
  /** Sends the requests, for example with `tlsFetch` from `scribe-ledger/node`. */
  fetch?: Fetch;
  /**
   * Receives advice if the text of a query suggests a mistake. Each page may repeat it. It also
   * replaces `console.warn` for an incomplete answer, for the count of the times that a filter
   * could not read, and for an `answerLog` that stays empty.
   */
  onHint?: (text: string) => void;
}

/** Identifies the index that a page of a query is proven for. */
export interface ProvenIndex {
  id: bigint;
  /** 0 for none, or 1 plus its clear fields. */
  supplement: number;
}

/** What an earlier call has fixed for a list. */
export interface Continuation {
  /** The number of entries in the list's state, or 0 for a feed. */
  readonly size: bigint;
  /** A position that the list's history must contain. */
  readonly anchor: string;
  /** The origin under which the anchor is proven, once it is. */
  origin?: string;
}

/** Follows the responses and pages of one list. `Trail` implements it. */
export interface ListObserver {
  observe(header: string | null): void;
  claimsOnlyErased(): boolean;
  checkIndex(index: ProvenIndex): void;
  beginPage(cursor?: string): void;
  beginProvenPage(size: bigint, bound?: string, mayRepeat?: boolean): void;
}

/** What all requests of one call share. */
export interface Context extends CallOptions {
  /** A position that the ledger's history must contain. */
  position?: string;
  /** Set if the call continues a list. A verifying client must prove that, unlike `position`. */
  continued?: Continuation;
  trail?: ListObserver;
  stale?: Staleness;
  /** The index of the only endpoint to ask. It gets one attempt. */
  endpoint?: number;
  /** The codes of temporary errors that are not retried. */
  finalCodes?: readonly string[];
}

/** A request body that is produced for each attempt. */
export interface Upload {
  open(exchange: Exchange): Blob | ReadableStream<Uint8Array>;
  /** Reports whether `open` can be called again. */
  canRepeat(): boolean;
  /** Set if `canRepeat` holds however much was read. */
  readonly isRewindable: boolean;
  /** The error of the body's source, if it has failed. */
  failure?: Error;
}

/** Connects the request of a write to the call that sends it. */
export interface Tracking {
  /** The number of rejections of the idempotency key that preceded the call. */
  rejections?: number;
  /** Called before each attempt is passed to `fetch`. */
  onSend?: (sentAt: Instant) => void;
  /** Called after each failed attempt. The decision also covers the earlier ones. */
  onFailure?: (attempt: Attempt, decision: Decision) => void;
  /** Set if an earlier request of the call may have applied the write. */
  wasUncertain?: boolean;
  /** Set if a resend states its age, because only the idempotency key prevents a second write. */
  statesAge?: boolean;
  /** When the first attempt that may have been applied was sent, if that precedes this request. */
  uncertainSince?: Instant;
  /** The first attempt of the failed call that this one repeats. */
  earlier?: FirstAttempt | undefined;
}

interface Write extends Tracking {
  /** The lines of a stream have their own keys. */
  idempotencyKey?: ByteString;
  isGenerated?: boolean;
  isBrief: boolean;
  isStream?: boolean;
}

export interface Request {
  method?: "PUT" | "POST" | "PATCH" | "DELETE";
  path: string;
  headers?: Record<string, string>;
  body?: Uint8Array;
  upload?: Upload;
  /** Set if the request changes the ledger. */
  write?: Write;
  /** Set for a write that fails unless the client accepts the ledger's checkpoint. */
  isProven?: boolean;
  /** Nothing is sent once an endpoint has passed its check. */
  isOnlyCheck?: boolean;
  /** Set for a read whose response a verifying client compares with another one's proof. */
  isCompared?: boolean;
  /** The entries that such a read needs, if another server has shown more than the pin has. */
  minSize?: bigint;
  /** Set if the caller takes over the exchange of a successful response, and closes it. */
  staysOpen?: boolean;
  /** A status of an error that is passed to `read` like a success. */
  readsStatus?: number;
}

const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;
export const USER_AGENT = "scribe-ledger-typescript/0.11.0";
/** How often a call is repeated because its credentials have changed. */
const MAX_RENEWALS = 2;
/** An endpoint that cannot sign may be a load balancer, so this many rounds are not counted. */
const MAX_UNSIGNED_ROUNDS = 32;
export const MAX_PROBLEM_BYTES = 1 << 20;
const MIN_RETENTION_SECONDS = 600;
const CONTROL_PATH = /^\/(?:v1\/admin|cluster)\//;

/** Sends requests: it chooses the endpoint, retries, and abandons endpoints that hang. */
export class Transport {
  readonly endpoints: readonly string[];
  readonly credentials: Credentials;
  readonly watchdog: Watchdog;
  readonly #headers: Record<string, string> = {};
  readonly attempts: number;
  readonly timeoutMs: number;
  private readonly callerFetch?: Fetch;
  private readonly fetch: (exchange: Exchange, path: string, init: RequestInit) => Promise<Reply>;
  readonly generations = new Generations();
  readonly onHint?: (text: string) => void;
  readonly notifier = new Notifier();
  guard?: Guard;
  /** Whether an archive reader has responded to a linearizable request. */
  hasUsedArchive = false;
  private preferred = 0;
  private readonly leader = new Leader();
  /** The endpoint that has given the last response to a call. */
  lastResponder: string;
  readonly suspects: Suspects;

  constructor(
    endpoints: readonly (string | URL)[],
    options: TransportOptions,
    needsSignatures: boolean,
  ) {
    const { attempts = 5, timeoutMs = 60_000, fetch: send, userAgent = USER_AGENT } = options;
    checkArgument(endpoints.length > 0, "a client needs at least one endpoint");
    checkArgument(Number.isInteger(attempts) && attempts > 0, "attempts must be 1 or more");
    checkArgument(timeoutMs > 0 && timeoutMs < 2 ** 31, "timeoutMs must be from 1 to 2147483647");
    this.endpoints = [...new Set(endpoints.map(parseEndpoint))];
    this.lastResponder = this.endpoints[0];
    this.suspects = new Suspects(this.endpoints);
    this.attempts = attempts;
    this.timeoutMs = timeoutMs;
    this.onHint = options.onHint;
    this.callerFetch = send;
    this.fetch = async ({ endpoint, signal }, path, init) => {
      const response = await fetchWithoutRedirects(chooseSend(send), endpoint + path, {
        ...FETCH_DEFAULTS,
        ...init,
        signal,
      });
      if (this.endpoints.length > 1) {
        this.generations.observe(endpoint, response);
        this.leader.observe(endpoint, response);
      }
      return response;
    };
    this.credentials = new Credentials(options.accessKey, send);
    // In a browser, the header would need the permission of a CORS preflight.
    if (!isBrowser()) this.#headers["user-agent"] = toHeaderValue("userAgent", userAgent, 255);
    const headers = { ...this.#headers };
    this.watchdog = new Watchdog(this.endpoints, (probe, init) =>
      this.fetch(probe, "/livez", { ...init, headers }),
    );
    if (needsSignatures) this.#headers["x-scribe-signature"] = "required";
    if (options.accessKey === undefined) return;
    const plain = this.endpoints.find(isPlain);
    checkArgument(!plain, `an access key cannot be sent over plain HTTP to ${plain}; use https://`);
  }

  /** Returns the body of a successful GET. */
  get(path: string, context: Context, limit?: number): Promise<Uint8Array> {
    return this.send({ path }, context, (exchange) => exchange.bytes(limit));
  }

  /**
   * Makes the check that a proven write would need, unless some endpoint has passed it. A write calls
   * this before it notes the ledger's known size. A new client could otherwise be given the receipt
   * of any earlier, equal write.
   */
  async clearFirstEndpoint(context: Context): Promise<void> {
    if (this.suspects.hasCleared) return;
    await this.send({ path: "/", isProven: true, isOnlyCheck: true }, context, () => undefined);
  }

  /** Sends a request until `read` has consumed a successful response, or retrying is pointless. */
  async send<T>(
    request: Request,
    context: Context,
    read: (exchange: Exchange) => T | Promise<T>,
  ): Promise<T> {
    if (context.stale) return sendStale(this, request, context, read);
    const { signal } = context;
    const { write, upload } = request;
    const { length } = this.endpoints;
    const failures = new Map<string, unknown>();
    const again: number[] = []; // The endpoints that could not sign, and prolong the round.
    let outcome: Decision["outcome"] = write?.wasUncertain ? "unknown" : "not_applied";
    let uncertainSince = write?.uncertainSince;
    let [limitedMs, rounds, renewals] = [0, this.attempts, 0];
    let checkpointDueMs: number | undefined; // The end of the wait for a ledger's first checkpoint.
    const isRouted = context.endpoint === undefined;
    const leader = isRouted && startsAtLeader(request) ? this.findLeader() : undefined;
    const order = this.orderEndpoints(leader);
    // An endpoint that was named, or chosen for being the leader, does not attract other calls.
    const prefer = (at: number) => {
      if (isRouted && at !== leader) this.preferred = at;
    };
    try {
      for (let attempt = 0, unsigned = 0; ; attempt++) {
        signal?.throwIfAborted();
        const at = context.endpoint ?? again.shift() ?? order[attempt % length];
        const guard = request.isProven && this.suspects.has(at) ? this.guard : undefined;
        const obstacle = guard && (await this.suspects.clear(guard, at, context));
        if (request.isOnlyCheck && !obstacle) {
          prefer(at);
          return undefined as T;
        }

        const presented = this.credentials.current();
        const exchange = new Exchange(this.endpoints[at], this.timeoutMs, signal);
        try {
          if (obstacle) throw obstacle;
          const result = await this.attempt(
            exchange,
            presented,
            request,
            uncertainSince,
            context,
            read,
          );
          if (!request.staysOpen) exchange.close();
          this.credentials.markAccepted(presented);
          prefer(at);
          return result;
        } catch (thrown) {
          const error: unknown = exchange.signal.aborted ? exchange.signal.reason : thrown;
          const seen = describeAttempt(exchange, request, error);
          if (upload) exchange.abort(error); // An early response does not end the upload.
          exchange.close();

          const decision = decide({
            ...seen,
            earlierMayBeApplied: seen.earlierMayBeApplied || outcome !== "not_applied",
            isStream: write?.isStream,
            isKeyGenerated: write?.isGenerated,
          });
          outcome = decision.outcome;
          // A proxy that retries by itself may have hidden an applied attempt behind a 5xx.
          const isServerFailure = !!seen.response && exchange.response?.status >= 500;
          if (outcome !== "not_applied" || isServerFailure) uncertainSince ??= exchange.sentAt;
          write?.onFailure?.(seen, decision);

          if (isControlFlow(error)) throw error;
          if (upload?.failure) throw upload.failure;
          const isInvalid = error instanceof ProtocolError || error instanceof VerificationError;
          const mayRenew = !isInvalid && renewals < MAX_RENEWALS && (upload?.canRepeat() ?? true);
          if (mayRenew && (await this.credentials.renew(presented, error, signal))) {
            renewals++;
            attempt--;
            continue;
          }
          // A redirect would recur, but another endpoint may be a node.
          const canRetry = decision.retry || error instanceof RedirectError;
          // Only a write is repeated after a malformed response, to learn its outcome.
          const needsReceipt = write && seen.failure === "malformed";
          if (!canRetry || (isInvalid && !needsReceipt)) throw error;
          if (error instanceof ServerError && context.finalCodes?.includes(error.code)) throw error;
          // Also after a cancellation: the caller may never wait long enough for the watchdog.
          this.avoid(exchange.endpoint);
          signal?.throwIfAborted();
          if (error instanceof RollbackError) throw error;
          failures.set(exchange.endpoint, error);
          const isLast = context.endpoint !== undefined || (upload && !upload.canRepeat());
          if (isLast) throw unavailable(failures);
          if ((attempt + 1) % length > 0) continue;
          const isDeclined = (url: string) => hasCode(failures.get(url), "cannot_sign");
          const keyless = this.endpoints.filter(isDeclined);
          if (again.length === 0 && keyless.length > 0 && unsigned++ < MAX_UNSIGNED_ROUNDS)
            again.push(...keyless.map((url) => this.endpoints.indexOf(url)));
          if (again.length > 0) {
            attempt--;
            continue;
          }

          // An endpoint that has passed the check decides how long to wait.
          const errors = [...failures.values()];
          const last = isFailedCheck(error) ? errors.find((e) => !isFailedCheck(e)) : error;
          // A rate limit uses up no round, as long as the waits add up to less than the timeout.
          const askedMs = last instanceof ServerError ? (last.retryAfterMs ?? 0) : 0;
          const isLimited = last instanceof ServerError && last.status === 429 && askedMs > 0;
          if (isLimited && rounds > 1)
            rounds = (limitedMs += askedMs) > this.timeoutMs ? 0 : rounds + 1;
          const round = (attempt + 1) / length;
          if (awaitsFirstCheckpoint(errors)) {
            checkpointDueMs ??= performance.now() + this.timeoutMs;
            rounds = performance.now() < checkpointDueMs ? rounds + 1 : 0;
          }
          const isHopeless = errors.every(isHandshakeFailure) || errors.every(isFinalCheck);
          if (round >= rounds || isHopeless)
            throw keyless.length > 0 ? failures.get(keyless[0]) : unavailable(failures);
          const waitMs = isLimited ? askedMs : Math.min(askedMs, MAX_BACKOFF_MS);
          await sleep(Math.max(waitMs, retryDelay(round)), signal);
        }
      }
    } catch (error) {
      if (!write || outcome === "not_applied") throw error;
      const key = write.idempotencyKey && toText(write.idempotencyKey);
      throw outcome === "forgotten"
        ? forgottenOutcome(key, error)
        : new OutcomeUnknownError(key, error);
    }
  }

  /**
   * Returns the indexes of a round. The usual order follows a leader that has failed, because the
   * endpoint after that leader may belong to a cluster that a restore has replaced.
   */
  private orderEndpoints(leader: number | undefined): number[] {
    const usual = this.endpoints.map((_, i) => (this.preferred + i) % this.endpoints.length);
    return leader === undefined ? usual : [leader, ...usual.filter((at) => at !== leader)];
  }

  /** Returns the index of the endpoint at which a write of data starts. It may start a search. */
  chooseWriteEndpoint(): number {
    return this.findLeader() ?? this.preferred;
  }

  /** Returns the index of the leader, if it is known. Otherwise it may start a search. */
  private findLeader(): number | undefined {
    const home = this.endpoints[this.preferred];
    const endpoint = this.leader.find(home);
    if (endpoint) return this.endpoints.indexOf(endpoint);

    if (this.leader.claimSearch()) this.watchdog.startSearch(home);
    return undefined;
  }

  /** Makes the next write start at another endpoint. */
  avoidWriteEndpoint(): void {
    const home = this.endpoints[this.preferred];
    this.avoid(this.leader.find(home) ?? home);
  }

  /** Makes the next call start at another endpoint. */
  avoid(endpoint: string): void {
    this.leader.forget(endpoint);
    if (this.endpoints[this.preferred] !== endpoint) return;
    this.preferred = (this.preferred + 1) % this.endpoints.length;
  }

  private async attempt<T>(
    exchange: Exchange,
    { accessKey }: Presented,
    request: Request,
    uncertainSince: Instant | undefined,
    context: Context,
    read: (exchange: Exchange) => T | Promise<T>,
  ): Promise<T> {
    const isOutdated = () => this.generations.isOutdated(exchange.endpoint);
    // Such an endpoint gets no request for a checkpoint, which would cause this otherwise.
    if (isOutdated()) await this.guard?.rereadIfIdle();
    if (isOutdated()) await abortable(this.watchdog.probe(exchange.endpoint), exchange.signal);
    if (isOutdated()) throw new ServerError(OUTDATED, { status: 503, code: "outdated" });
    const { method, path, write, upload } = request;
    const headers = { ...this.#headers, ...request.headers };
    if (!isCompressible(path)) headers["accept-encoding"] = "identity";
    if (accessKey) headers.authorization = `Bearer ${accessKey}`;
    if (context.position) headers["x-scribe-if-position"] = context.position;
    if (write?.idempotencyKey) headers["idempotency-key"] = write.idempotencyKey;
    // An attempt that states the wrong count must be sent again.
    if (write?.rejections !== undefined && (upload?.isRewindable ?? true))
      headers["x-scribe-rejections"] = String(write.rejections);

    // No wait may lie between this measurement and the sending.
    exchange.sentAt = readClocks();
    const asked = write?.isBrief ? this.retention() : undefined;
    const since = write?.statesAge ? uncertainSince : undefined;
    // The ledger remembers an earlier call only for that call's retention.
    const first = since && (write?.earlier ?? { sentAt: since, retention: asked });
    const resend = first && describeResend(first.sentAt, exchange.sentAt, first.retention);
    const retention = resend?.retention ?? asked;
    if (retention) headers["x-scribe-idempotency-retention"] = retention;
    if (resend) headers["x-scribe-resend-age"] = resend.age;
    exchange.isLate = resend?.isLate;
    write?.onSend?.(exchange.sentAt);

    const sendings = new Sendings(!this.callerFetch || this.callerFetch === globalThis.fetch);
    exchange.sendings = sendings;
    const body = upload?.open(exchange) ?? (request.body as BodyInit | undefined);
    const pinned = request.isCompared ? this.guard?.size : undefined;
    const stopWatchdog = this.watchdog.monitor(exchange, upload?.canRepeat.bind(upload));
    try {
      const send = () => this.fetch(exchange, path, { method, headers, body });
      const response = await (write ? sendings.observe(headers, send) : send());
      exchange.response = response;
      this.lastResponder = exchange.endpoint;
      if (response.status < 500 && isOutdated()) throw new Error(OUTDATED);
      checkForm(method ?? "GET", path, response);
      exchange.checkBody = (received) => checkForm(method ?? "GET", path, response, received);
      this.hasUsedArchive ||= isFromArchive(path, response);
      if (pinned) checkNotBehind(response, pinned);
      if (request.isCompared && request.minSize) checkNotBehind(response, request.minSize);
      const hint = response.headers.get("x-scribe-hint");
      if (hint) this.notifier.notify(() => this.onHint?.(hint));
      context.trail?.observe(response.headers.get("x-scribe-list"));
      if (response.ok || response.status === request.readsStatus) return await read(exchange);
      const problem = toText(await exchange.bytes(MAX_PROBLEM_BYTES));
      throw rejectStrayStatement(path, errorOfResponse(response.status, response.headers, problem));
    } finally {
      stopWatchdog();
    }
  }

  /** Passes a warning to `onHint` or the console, once the client holds no mutex. */
  warn(text: string): void {
    const { onHint } = this;
    this.notifier.notify(() => (onHint ? onHint(text) : console.warn(`scribe-ledger: ${text}`)));
  }

  /** Returns how many seconds the ledger must remember a generated key to cover all retries. */
  retention(): string {
    const roundMs = this.endpoints.length * this.timeoutMs + MAX_BACKOFF_MS;
    const seconds = Math.ceil((this.attempts * roundMs + this.timeoutMs) / 1000);
    return String(Math.min(Math.max(seconds, MIN_RETENTION_SECONDS), 2 ** 32 - 1));
  }
}

const FETCH_DEFAULTS = { cache: "no-store", duplex: "half" } as const;

/** Returns the wait after round `n`, counting from 1. */
export function retryDelay(n: number): number {
  return backoff(n, MIN_BACKOFF_MS, MAX_BACKOFF_MS);
}

/** Reports whether a request is a write of data that can be repeated, or the check before one. */
function startsAtLeader({ write, isOnlyCheck, path, upload }: Request): boolean {
  if (isOnlyCheck) return true;
  // The leader may have failed since its last response.
  const isRepeatable = upload?.isRewindable ?? true;
  return !!write && isRepeatable && !CONTROL_PATH.test(path);
}

function unavailable(failures: Map<string, unknown>): unknown {
  const reasons = [...failures].map(
    ([endpoint, error]) => `${endpoint}: ${describeFailure(error)}`,
  );
  const errors = [...failures.values()];
  if (errors.every(isFailedCheck)) return explainChecks(errors, reasons.join("; "));
  const sent = errors.filter((error) => !isFailedCheck(error));
  if (sent.every((error) => error instanceof ProtocolError)) return sent.at(-1);
  const cause = sent.findLast((error) => error instanceof ServerError) ?? sent.at(-1);
  const hint = mayBeBlocked(cause)
    ? "; if the node is running, check that access.cors_origins lists this page's origin"
    : "";
  return new UnavailableError(`the ledger is unavailable: ${reasons.join("; ")}${hint}`, { cause });
}
