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
