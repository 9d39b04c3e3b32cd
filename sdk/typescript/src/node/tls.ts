import { X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { Readable, pipeline } from "node:stream";
import { type SecureContext, createSecureContext } from "node:tls";
import { chunksOf, streamOf } from "../base/async.js";
import { type Data, decodeFile } from "../base/bytes.js";
import { InvalidArgumentError, checkArgument, messageOf } from "../errors.js";
import type { Fetch } from "../http/transport.js";
import { checkOptions } from "../options.js";

/** The contents of PEM files. */
export interface TlsOptions {
  /** The certificate authorities to trust, instead of those of Node.js. */
  ca?: Data;
  /** A client certificate. */
  cert?: Data;
  /** The private key of the client certificate. */
  key?: Data;
}

/** An idle connection is closed before a node would close it, which could race with a request. */
const IDLE_MS = 4000;

/** Returns a value for the option `fetch` that uses a private CA or a client certificate. */
export function tlsFetch(options: TlsOptions): Fetch {
  checkOptions(options, ["ca", "cert", "key"]);
  const [ca, cert, key] = [options.ca, options.cert, options.key].map((pem) =>
    pem === undefined ? pem : decodeFile(pem),
  );
  checkArgument(
    (cert === undefined) === (key === undefined),
    "tlsFetch needs both cert and key, or neither",
  );
  let secureContext: SecureContext;
  let certificateName: string | undefined;
  try {
    if (ca !== undefined) new X509Certificate(ca);
    if (cert !== undefined)
      certificateName = /^CN=(.*)$/m.exec(new X509Certificate(cert).subject)?.[1];
    secureContext = createSecureContext({ ca, cert, key });
  } catch (cause) {
    throw new InvalidArgumentError(
      `tlsFetch needs the contents of PEM files, not their paths: ${messageOf(cause)}`,
      { cause },
    );
  }
  const agent = new Agent({ keepAlive: true, timeout: IDLE_MS, secureContext });
  const send: Fetch = (url, init) =>
    url.startsWith("https:") ? sendWith(agent, url, init) : fetch(url, init);
  return Object.assign(send, { certificateName });
}

async function sendWith(
  agent: Agent,
  url: string,
  { method, headers, body, signal }: RequestInit,
): Promise<Response> {
  const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = {
      agent,
      method,
      headers: headers as Record<string, string>,
      signal: signal ?? undefined,
    };
    const outgoing = request(url, options, resolve).on("error", reject);
    if (body instanceof ReadableStream)
      pipeline(
        Readable.from(chunksOf(body as ReadableStream<Uint8Array>), { objectMode: false }),
        outgoing,
        () => undefined,
      );
    else outgoing.end(body);
  });
  const { statusCode: status, headersDistinct } = incoming;
  const received = Object.entries(headersDistinct).map(([name, values = []]): [string, string] => [
    name,
    values.join(", "),
  ]);
  const stream = streamOf(incoming[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>, () =>
    incoming.destroy(),
  );
  return new Response(stream, { status, headers: received });
}
