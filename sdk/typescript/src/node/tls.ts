import { X509Certificate, createPrivateKey } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Data, decodeFile } from "../base/bytes.js";
import { checkArgument } from "../errors.js";
import { chooseSend, globalDispatcher, shortcuts } from "../http/direct.js";
import type { Fetch } from "../http/fetch.js";
import { type Agent, createAgent, sendWith } from "../http/nodehttp.js";
import type { NodeReply } from "../http/nodereply.js";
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

/** A `Response` with one of these statuses must have no body. */
const BODILESS_STATUSES = [204, 205, 304];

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
  const sendSecurely = (url: string, init: RequestInit) => sendWith(reload(false).agent, url, init);
  const send: Fetch = (url, init) =>
    url.startsWith("https:") ? sendSecurely(url, init).then(toResponse) : fetch(url, init);
  shortcuts.set(send, (url, init) =>
    url.startsWith("https:") ? sendSecurely(url, init) : chooseSend()(url, init),
  );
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
  // An import would load TLS in every program that uses this entry.
  const secureContext = process.getBuiltinModule("node:tls").createSecureContext({ ca, cert, key });
  const agent = createAgent("https", { secureContext, proxyEnv: findProxyEnv() });
  return { pems, agent, certificateName: /^CN=(.*)$/m.exec(certificate?.subject ?? "")?.[1] };
}

/**
 * Returns the variables of the proxy that Node.js is set to use, if any. A proxy that only the
 * global `fetch` can reach causes a warning.
 */
function findProxyEnv(): object | undefined {
  const { globalAgent } = process.getBuiltinModule("node:https");
  const proxyEnv = globalAgent.options?.proxyEnv;
  if (!proxyEnv && globalDispatcher()?.constructor.name.includes("Proxy"))
    process.emitWarning(
      "scribe-ledger: tlsFetch does not use the proxy of undici's global dispatcher; set NODE_USE_ENV_PROXY=1, or pass a fetch of your own",
    );
  return proxyEnv;
}

function toResponse(reply: NodeReply): Response {
  const { status, body } = reply;
  const headers = reply.headers.entries();
  if (!BODILESS_STATUSES.includes(status)) return new Response(body, { status, headers });

  reply.discard();
  return new Response(null, { status, headers });
}
