import { chunksOf, streamOf } from "../base/async.js";
import { isBlob, isBrowser, isBytes } from "../base/runtime.js";
import { checkArgument } from "../errors.js";
import { type Hash, Sha256 } from "../base/sha256.js";
import type { Exchange } from "./exchange.js";
import type { Upload } from "./transport.js";

/** The content of a large value. Only a Blob can be sent again from the start. */
export type Source = Blob | ReadableStream<Uint8Array> | AsyncIterable<Uint8Array>;

/** How much of a stream is kept for a retry, because fetch may read ahead before it connects. */
const MAX_REPLAY_BYTES = 1 << 20;

/** The streams that uploads have taken. Reading one again would yield a truncated value. */
const taken = /* @__PURE__ */ new WeakSet<Source>();

/** Streams a value with bounded memory, and optionally hashes what it sends. */
export class ValueUpload implements Upload {
  failure?: Error;
  /** The size and hash of the value, once an attempt has read all of it. */
  sent?: { size: number; hash: Hash };
  private readonly rest?: AsyncIterator<Uint8Array>;
  /** The reads from `rest` so far, unless they exceed MAX_REPLAY_BYTES. */
  private replay?: Promise<IteratorResult<Uint8Array>>[] = [];

  private constructor(
    private readonly source: Source,
    private readonly hashes: boolean,
  ) {
    if (isBlob(source)) return;
    checkArgument(!taken.has(source), "an earlier call has used the stream; open it again");
    taken.add(source);
    this.rest = "getReader" in source ? chunksOf(source) : source[Symbol.asyncIterator]();
    // Until a Node.js stream is first read, its errors have no listener and end the process.
    const first = this.rest.next().then(copyChunk);
    first.catch(() => undefined);
    this.replay = [first];
  }

  get isRewindable(): boolean {
    return !this.rest;
  }

  static async create(source: Source, hashes: boolean): Promise<ValueUpload> {
    const isStream =
      typeof source === "object" &&
      !!source &&
      ("getReader" in source || Symbol.asyncIterator in source);
    checkArgument(isStream || isBlob(source), "putStream needs a Blob or a stream of bytes");
    const upload = new ValueUpload(source, hashes);
    if (canStreamRequests()) return upload;
    // The browser keeps a large Blob on disk.
    const blob = isBlob(source) ? source : await new Response(streamOf(upload.read())).blob();
    const buffered = new ValueUpload(blob, hashes);
    if (hashes) await streamOf(buffered.read()).pipeTo(new WritableStream());
    return buffered;
  }

  open(exchange: Exchange): Blob | ReadableStream<Uint8Array> {
    if (isBlob(this.source) && !canStreamRequests()) return this.source.slice();
    return streamOf(this.read(exchange));
  }

  canRepeat(): boolean {
    return this.replay !== undefined;
  }

  /** Releases the source. */
  close(): void {
    this.rest?.return?.().catch(() => undefined);
  }

  private async *read(exchange?: Exchange): AsyncGenerator<Uint8Array> {
    const { source } = this;
    const chunks = isBlob(source) ? readBlob(source) : this.resume(exchange);
    const hash = new Sha256();
    try {
      for await (const chunk of chunks) {
        checkArgument(isBytes(chunk), "a stream must yield Uint8Array chunks");
        if (this.hashes) hash.update(chunk);
        exchange?.extend();
        if (chunk.length > 0) yield chunk;
      }
    } catch (error) {
      this.failure = error as Error;
      exchange?.abort(error);
      throw error;
    }
    exchange?.signal.throwIfAborted(); // A truncated value must not end normally.
    this.sent = { size: hash.size, hash: hash.digest() };
  }

  /** Yields the chunks that earlier attempts have read, and then the rest of the stream. */
  private async *resume(exchange?: Exchange): AsyncGenerator<Uint8Array> {
    for (let i = 0, size = 0; this.rest && !exchange?.signal.aborted; i++) {
      const read = this.replay?.[i] ?? this.rest.next().then(copyChunk);
      if (this.replay) this.replay[i] = read;
      const next = await read;
      if (next.done) return;
      if (!exchange?.signal.aborted && (size += next.value.length) > MAX_REPLAY_BYTES)
        this.replay = undefined;
      yield next.value;
    }
  }
}

/** Yields the content of a Blob. That of jsdom can be read only with a FileReader. */
async function* readBlob(blob: Blob): AsyncGenerator<Uint8Array> {
  if (typeof blob.stream === "function") return yield* chunksOf(blob.stream());
  yield await new Promise<Uint8Array>((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(new Uint8Array(reader.result as ArrayBuffer));
    reader.onerror = () => reject(reader.error);
    reader.readAsArrayBuffer(blob);
  });
}

/** Copies a chunk, because its source may reuse the buffer. */
function copyChunk(next: IteratorResult<Uint8Array>): IteratorResult<Uint8Array> {
  return isBytes(next.value) ? { value: new Uint8Array(next.value) } : next;
}

/** Reports whether fetch accepts a stream as a body. Browsers do so only over HTTP/2, if at all. */
function canStreamRequests(): boolean {
  return !isBrowser();
}
