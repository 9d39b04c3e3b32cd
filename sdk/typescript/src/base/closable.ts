/// <reference lib="esnext.disposable" preserve="true" />

/** Makes `await using` call `close`. */
export abstract class Closable {
  abstract close(): Promise<void>;

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
