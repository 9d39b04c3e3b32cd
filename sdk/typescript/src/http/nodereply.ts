// The response to a request of nodehttp.ts. A real `Response` would cost as much as the request.

import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import { streamOf } from "../base/async.js";
import { type Bytes, concat } from "../base/bytes.js";
import { builtIn } from "../base/runtime.js";
import type { Reply, ReplyHeaders } from "./fetch.js";

/** A proxy may use an encoding that the request has not offered. */
const DECODERS = {
  gzip: "createGunzip",
  "x-gzip": "createGunzip",
  deflate: "createInflate",
  br: "createBrotliDecompress",
  zstd: "createZstdDecompress",
} as const;

class NodeHeaders implements ReplyHeaders {
  constructor(private readonly values: IncomingMessage["headers"]) {}

  get(name: string): string | null {
    return this.values[name]?.toString() ?? null;
  }

  has(name: string): boolean {
    return this.values[name] !== undefined;
  }

  entries(): [string, string][] {
    return Object.entries(this.values).map(([name, value]) => [name, String(value)]);
  }
}

/** A response whose body is read once, through `readAll` or through `body`. */
export class NodeReply implements Reply {
  readonly status: number;
  readonly ok: boolean;
  readonly headers: NodeHeaders;
  readonly #source: Readable;
  #body?: ReadableStream<Bytes>;

  constructor(
    readonly url: string,
    incoming: IncomingMessage,
  ) {
    this.status = incoming.statusCode ?? 0;
    this.ok = this.status >= 200 && this.status < 300;
    this.headers = new NodeHeaders(incoming.headers);
    // A failure can precede the reading, and would end the process. The reader finds it in `errored`.
    this.#source = decode(incoming).on("error", () => undefined);
  }

  get body(): ReadableStream<Bytes> {
    this.#body ??= streamOf(copyChunks(this.#source), () =>
      this.#source.destroy(),
    ) as ReadableStream<Bytes>;
    return this.#body;
  }

  readAll(limit: number): Promise<Bytes | undefined> {
    const source = this.#source;
    return new Promise((resolve, reject) => {
      const chunks: Uint8Array[] = [];
      let size = 0;
      source.on("data", (chunk: Uint8Array) => {
        size += chunk.length;
        if (size <= limit) chunks.push(chunk);
        else resolve(undefined);
      });
      // The copy is no Buffer, whose `slice` differs, and shares its memory with nothing.
      source.on("end", () => resolve(concat(chunks)));

      const failIfUnfinished = () => {
        if (!source.readableEnded)
          reject(source.errored ?? new Error("the response has ended early"));
      };
      source.on("close", failIfUnfinished);
      if (source.destroyed) failIfUnfinished();
    });
  }

  /** Skips the body, so that the connection can be reused. */
  discard(): void {
    this.#source.resume();
  }
}

/** Returns the body without its content encoding. */
function decode(incoming: IncomingMessage): Readable {
  const encoding = incoming.headers["content-encoding"]?.toLowerCase() ?? "";
  if (!Object.hasOwn(DECODERS, encoding)) return incoming;

  const zlib = builtIn<typeof import("node:zlib")>("node:zlib");
  const { pipeline } = builtIn<typeof import("node:stream")>("node:stream");
  const decoder = zlib[DECODERS[encoding as keyof typeof DECODERS]]();
  return pipeline(incoming, decoder, () => undefined);
}

async function* copyChunks(source: Readable): AsyncGenerator<Uint8Array> {
  for await (const chunk of source) yield new Uint8Array(chunk as Uint8Array);
}
