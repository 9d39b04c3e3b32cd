import { readFileSync, statSync } from "node:fs";
import { InvalidArgumentError, checkArgument, messageOf } from "../errors.js";
import { type AccessKeySource, parseAccessKey } from "../http/credentials.js";
import { type VerifierKeySource, parseVerifiers } from "../verify/note.js";

const RELOAD_MS = 1000;

/** Returns a value for the option `accessKey` that follows rotations of a key file. */
export function accessKeyFile(path: string | URL): AccessKeySource {
  checkArgument(
    !/scribe_[a-z2-7]{52}/i.test(String(path)),
    "expected the path of a key file, but got an access key",
  );
  return reloading(`cannot use the access key in ${path}`, () =>
    parseAccessKey(readFileSync(path)),
  );
}

/**
 * Returns a value for the option `verify` with the keys in one or more files. The client rereads
 * them when it meets an untrusted checkpoint. A missing, empty or invalid file keeps its last keys.
 */
export function verifierKeyFile(...paths: (string | URL)[]): VerifierKeySource {
  const files = paths.map((path) =>
    reloading<string[]>(`cannot use the verifier keys in ${path}`, (previous) => {
      // A pipe can be read only once.
      if (previous && !statSync(path).isFile()) return previous;
      return parseVerifiers(readFileSync(path));
    }),
  );
  return () => files.flatMap((read) => read(true));
}

/**
 * Calls `load`, and returns a function that repeats it at most once a second, unless forced. Only
 * the first call can fail, because a later one may see files that are being replaced.
 */
export function reloading<T>(failure: string, load: (previous?: T) => T): (force: boolean) => T {
  let value: T;
  let loadedAt = performance.now();
  try {
    value = load();
  } catch (cause) {
    throw new InvalidArgumentError(`${failure}: ${messageOf(cause)}`, { cause });
  }
  return (force) => {
    if (!force && performance.now() - loadedAt < RELOAD_MS) return value;
    loadedAt = performance.now();
    try {
      return (value = load(value));
    } catch {
      return value;
    }
  };
}
