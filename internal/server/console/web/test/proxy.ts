import { request } from "node:http";
import { buffer } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { type Ledger, serve } from "./harness.js";

/** Changes the responses to matching URLs: `edit` their bodies, or `reject` the requests. */
export interface Lie {
  url: RegExp;
  edit?: (body: string) => string;
  reject?: { status: number; code: string };
}

/** Makes the console use the JSON proofs, and read values from lists. */
export const NO_STATE_PROOF = {
  url: /\/v1\/proof\/state/,
  reject: { status: 409, code: "proof_unavailable" },
} satisfies Lie;

/** Starts a proxy on loopback for the current test. It is honest while `lies` is empty. */
export async function startProxy(target: Ledger) {
  const proxy = { lies: [] as Lie[] };
  const { url, port, close } = await serve((incoming, outgoing) => {
    const { method, url: path = "" } = incoming;
    const { edit, reject } = proxy.lies.find((lie) => lie.url.test(path)) ?? {};
    if (reject) {
      outgoing.writeHead(reject.status, { "content-type": "application/problem+json" });
      return outgoing.end(JSON.stringify({ ...reject, detail: "rejected by the proxy" }));
    }
    const headers = { ...incoming.headers };
    delete headers.host;
    delete headers.origin;
    const forwarded = request(target.url + path, { method, headers }, (response) => {
      if (!edit) {
        outgoing.writeHead(response.statusCode ?? 502, response.headers).flushHeaders();
        return response.pipe(outgoing);
      }
      delete response.headers["content-length"];
      outgoing.writeHead(response.statusCode ?? 502, response.headers);
      buffer(response).then(
        (body) => outgoing.end(edit(body.toString("latin1")), "latin1"),
        () => outgoing.destroy(),
      );
    });
    outgoing.on("close", () => forwarded.destroy());
    incoming.pipe(forwarded).on("error", () => outgoing.destroy());
  });
  onTestFinished(() => void close());
  return Object.assign(proxy, { url, port });
}
