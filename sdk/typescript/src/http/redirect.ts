// The API never redirects, and a redirect could send a write and its access key anywhere.

import { isControlFlow, messageOf } from "../errors.js";
import type { Reply, Send } from "./fetch.js";

const REDIRECTS = [301, 302, 303, 307, 308];

export class RedirectError extends Error {
  /** `status` is 0 if the runtime hides it, or if `fetch` has followed the redirect. */
  constructor(readonly status: number) {
    super("redirects are not followed; use the address of a node");
  }
}

/** Sends a request, and fails if the response is a redirect. */
export async function fetchWithoutRedirects(send: Send, url: string, init: RequestInit) {
  const response = await sendUnfollowed(send, url, init);
  // A browser hides the status of a redirect, and a custom fetch may have followed it.
  const isRedirect =
    REDIRECTS.includes(response.status) ||
    response.type === "opaqueredirect" ||
    response.redirected;
  if (!isRedirect) return response;
  response.body?.cancel().catch(() => undefined);
  throw new RedirectError(response.redirected ? 0 : response.status);
}

/** Prefers the mode "manual", because Cloudflare Workers reject the mode "error". */
async function sendUnfollowed(send: Send, url: string, init: RequestInit): Promise<Reply> {
  const stream = init.body as Partial<ReadableStream> | undefined;
  if (stream?.getReader) {
    try {
      // With any other mode, or without `window: null`, Node.js keeps a copy of the whole stream.
      return await send(url, { ...init, redirect: "error", window: null });
    } catch (error) {
      const isModeRejected = !stream.locked && /redirect/i.test(messageOf(error));
      if (!isModeRejected || isControlFlow(error)) throw error;
    }
  }
  return send(url, { ...init, redirect: "manual" });
}
