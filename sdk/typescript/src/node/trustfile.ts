import { open, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import type { TrustStore } from "../proven/store.js";
import { MAX_STATE_BYTES } from "../verify/state.js";
import { hashFile } from "./hashfile.js";
import { hasErrno, lockFile } from "./lock.js";

/** Returns a store in a file, which Go clients and `scribe --state` can use at the same time. */
export function trustFile(path: string): TrustStore {
  const name = resolve(path);
  return {
    name,
    hashes: hashFile(name + ".hashes"),
    load: () => load(name),
    async update(change, signal) {
      const lock = await lockFile(name + ".lock", signal);
      try {
        const next = change(await load(name));
        if (next !== undefined) await replace(name, next);
      } finally {
        await lock.close();
      }
    },
  };
}

async function load(path: string): Promise<Uint8Array | undefined> {
  try {
    if ((await stat(path)).size > MAX_STATE_BYTES) throw new Error("it is too large");
    return await readFile(path);
  } catch (error) {
    if (hasErrno(error, "ENOENT")) return undefined;
    throw error;
  }
}

/** Replaces a file atomically and durably. */
async function replace(path: string, text: string): Promise<void> {
  const temporary = path + ".tmp";
  await rm(temporary, { force: true });
  await sync(temporary, "wx", text);
  await rename(temporary, path);
  if (process.platform !== "win32") await sync(dirname(path), "r");
}

async function sync(path: string, flags: string, text?: string): Promise<void> {
  const file = await open(path, flags, 0o600);
  try {
    if (text !== undefined) await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}
