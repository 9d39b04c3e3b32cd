import type { Fetch } from "scribe-ledger";

/** The URL of the node, with the path prefix of a proxy and without a trailing slash. */
export const ENDPOINT = new URL("..", import.meta.url).href.slice(0, -1);

const TIMEOUT_MS = 10_000;

/** A request that failed. `status` is 0 if the node did not respond. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly code = "",
  ) {
    super(message);
  }
}

export interface RequestOptions {
  method?: "POST" | "DELETE";
  body?: object;
  signal?: AbortSignal;
  /** Limits a read. An action takes as long as it needs. */
  timeoutMs?: number;
}

/** Returns a fetch that authenticates with an access key, or else as the browser would. */
export function fetchWithKey(accessKey?: string): Fetch {
  return (url, init) => {
    const headers = new Headers(init.headers);
    // The node then sends no Basic challenge, for which the browser would open its own prompt.
    headers.set("x-requested-with", "scribe-console");
    if (accessKey) headers.set("authorization", `Bearer ${accessKey}`);
    return fetch(url, { ...init, headers, redirect: "error", cache: "no-store" });
  };
}

/** Calls a JSON route that the SDK does not cover. */
export async function request<T>(
  send: Fetch,
  path: string,
  { method, body, signal, timeoutMs = TIMEOUT_MS }: RequestOptions = {},
): Promise<T> {
  const abort = new AbortController();
  const cancel = () => abort.abort();
  const timer = method ? undefined : setTimeout(cancel, timeoutMs);
  signal?.addEventListener("abort", cancel);
  try {
    const response = await send(ENDPOINT + path, {
      method,
      headers: { accept: "application/json", ...(body && { "content-type": "application/json" }) },
      body: body && JSON.stringify(body),
      signal: abort.signal,
    });
    return await parseResponse<T>(response);
  } catch (error) {
    if (error instanceof ApiError) throw error;
    const outcome = method ? ", so the action may or may not have taken effect" : "";
    if (abort.signal.aborted && !method) {
      const cause = "it may be down, or be waiting for its object store";
      throw new ApiError(`the node at ${location.host} did not respond in time; ${cause}`, 0);
    }
    throw new ApiError(`the node at ${location.host} did not respond${outcome}`, 0);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", cancel);
  }
}

async function parseResponse<T>(response: Response): Promise<T> {
  const { status, headers } = response;
  const type = headers.get("content-type") ?? "";
  if (response.ok && type === "application/json") return (await response.json()) as T;
  if (type !== "application/problem+json") {
    throw new ApiError(`unexpected response with status ${status}; check the proxy`, status);
  }
  const { detail, code } = (await response.json()) as { detail: string; code: string };
  // The user has filled in a form, and does not know the JSON that the position refers to.
  throw new ApiError(detail.replace(/ \(at byte \d+ of the body\)$/, ""), status, code);
}
