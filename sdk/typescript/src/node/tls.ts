import { X509Certificate, createPrivateKey } from "node:crypto";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { Readable, pipeline } from "node:stream";
import { type TLSSocket, createSecureContext } from "node:tls";
import { chunksOf, streamOf } from "../base/async.js";
import { type Data, decodeFile } from "../base/bytes.js";
import { checkArgument } from "../errors.js";
import type { Fetch } from "../http/fetch.js";
import { ATTEMPT_HEADER, findSendings } from "../http/sendings.js";
import { checkOptions } from "../options.js";
import { reloading } from "./reload.js";

/** The contents of PEM files, or the paths of files that are read again when they change. */
export interface TlsOptions {
  /** The certificate authorities to trust, instead of those of Node.js. */
  ca?: Data;
  /** A client certificate. */
  cert?: Data;
  /** The private key of the client certificate. */
  key?: Data;
  caFile?: string | URL;
  certFile?: string | URL;
  keyFile?: string | URL;
}

/** The connections that use one set of PEM files. */
interface Pool {
  pems: (string | undefined)[];
  agent: Agent;
  certificateName?: string;
}

const PEMS = ["ca", "cert", "key"] as const;

/** An idle connection is closed before a node would close it, which could race with a request. */
const IDLE_MS = 4000;

/** Returns a value for the option `fetch` that uses a private CA or a client certificate. */
export function tlsFetch(options: TlsOptions): Fetch {
  checkOptions(
    options,
    PEMS.flatMap((name) => [name, `${name}File`]),
  );
  const hasFiles = PEMS.some((name) => options[`${name}File`] !== undefined);
  const failure = hasFiles
    ? "tlsFetch cannot use its files"
    : "tlsFetch needs the contents of PEM files, or their paths as caFile, certFile and keyFile";
  const reload = reloading<Pool>(failure, (previous) => loadPool(options, previous));
  const send: Fetch = (url, init) =>
    url.startsWith("https:") ? sendWith(reload(false).agent, url, init) : fetch(url, init);
  if (hasFiles) send.reload = (wasRejected) => reload(wasRejected).agent;
  return Object.defineProperty(send, "certificateName", {
    enumerable: true,
    get: () => reload(false).certificateName,
  });
}

/** Returns a new pool if the settings have changed. The previous one drains by its idle timeout. */
function loadPool(options: TlsOptions, previous?: Pool): Pool {
  const pems = PEMS.map((name) => {
    const [content, path] = [options[name], options[`${name}File`]];
    checkArgument(content === undefined || path === undefined, `set either ${name} or ${name}File`);
    const pem = path === undefined ? content : readFileSync(path);
    return pem === undefined ? pem : decodeFile(pem);
  });
  if (previous?.pems.every((pem, i) => pem === pems[i])) return previous;
  const [ca, cert, key] = pems;
  checkArgument((cert === undefined) === (key === undefined), "set both cert and key, or neither");
  if (ca !== undefined) new X509Certificate(ca);
  const certificate = cert === undefined ? cert : new X509Certificate(cert);
  checkArgument(
    certificate?.checkPrivateKey(createPrivateKey(key ?? "")) ?? true,
    "the key does not match the certificate",
  );
  const secureContext = createSecureContext({ ca, cert, key });
  const agent = new Agent({ keepAlive: true, timeout: IDLE_MS, secureContext });
  return { pems, agent, certificateName: /^CN=(.*)$/m.exec(certificate?.subject ?? "")?.[1] };
}

/**
 * Hides the code of a malformed TLS record that has arrived after the handshake. That code would
 * suggest a failed handshake, although the server may have received the request.
 */
function explainBrokenStream(error: NodeJS.ErrnoException, socket: TLSSocket | null): Error {
  const isMalformed = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/.test(
    error.code ?? "",
  );
  return isMalformed && socket?.authorized
    ? new Error(`the TLS stream is broken: ${error.message.trim()}`)
    : error;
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
    const outgoing = request(url, options, resolve);
    const sendings = findSendings(options.headers?.[ATTEMPT_HEADER]);
    sendings?.recordStart(outgoing);
    outgoing.on("error", (cause) => {
      const error = explainBrokenStream(cause, outgoing.socket as TLSSocket | null);
      sendings?.recordFailure(outgoing, error);
      reject(error);
    });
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
  if (status === 204) {
    incoming.resume(); // A Response with this status must have no body.
    return new Response(null, { status, headers: received });
  }
  const stream = streamOf(incoming[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>, () =>
    incoming.destroy(),
  );
  return new Response(stream, { status, headers: received });
}
