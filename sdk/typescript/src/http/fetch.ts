import type { Bytes } from "../base/bytes.js";

/** The part of `fetch` that the client uses. */
export interface Fetch {
  (url: string, init: RequestInit): Promise<Response>;
  /** The common name of the client certificate that it presents, if any. */
  certificateName?: string;
  /** The access key that it adds to requests by itself, if any. The client does not send it. */
  accessKey?: string;
  /** Reloads its TLS settings, and returns a value that changes with them. */
  reload?: (wasRejected: boolean) => unknown;
}

/** The part of `Headers` that the client uses. Names are in lower case. */
export type ReplyHeaders = Pick<Headers, "get" | "has">;

/** The part of `Response` that the client uses. */
export interface Reply extends Pick<Response, "status" | "ok" | "url" | "body"> {
  readonly headers: ReplyHeaders;
  readonly type?: string;
  readonly redirected?: boolean;
  /** A cheaper way to read the body. It returns undefined once that exceeds `limit` bytes. */
  readAll?(limit: number): Promise<Bytes | undefined>;
}

/** A `Fetch`, or its equivalent that builds no `Response`. */
export type Send = (url: string, init: RequestInit) => Promise<Reply>;
