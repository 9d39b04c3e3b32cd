import { fsync } from "node:fs";
import { type FileHandle, constants, open, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { promisify } from "node:util";
import type { TrustStore } from "../proven/store.js";
import { MAX_STATE_BYTES } from "../verify/state.js";
import { hashFile } from "./hashfile.js";
import { lockFile } from "./lock.js";
import { type Target, hasErrno, openSibling, resolveTarget } from "./target.js";

/** Returns a store in a file, which Go clients and `scribe --state` can use at the same time. */
export function trustFile(path: string): TrustStore {
  const name = path === "-" ? path : resolve(path); // resolveTarget rejects "-".
  return {
    name,
    hashes: hashFile(name),
    load: async () => load(await resolveTarget(name)),
    async update(change, signal) {
      const target = await resolveTarget(name);
      const lock = await lockFile(target, signal);
      try {
        const next = change(await load(target));
        if (next !== undefined) await replace(target, next);
      } finally {
        await lock.close();
      }
    },
  };
}

async function load({ path }: Target): Promise<Uint8Array | undefined> {
  try {
    if ((await stat(path)).size > MAX_STATE_BYTES) throw new Error("it is too large");
    return await readFile(path);
  } catch (error) {
    if (hasErrno(error, "ENOENT")) return undefined;
    throw error;
  }
}

/** Replaces a file atomically and durably. */
async function replace(target: Target, text: string): Promise<void> {
  const temporary = target.path + ".tmp";
  await rm(temporary, { force: true });
  const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL;
  await syncAndClose(await openSibling(target, ".tmp", flags), text);
  await rename(temporary, target.path);
  if (process.platform !== "win32") await syncAndClose(await open(dirname(target.path), "r"));
}

async function syncAndClose(file: FileHandle, text?: string): Promise<void> {
  try {
    if (text !== undefined) await file.writeFile(text);
    await promisify(fsync)(file.fd); // Yarn's Plug'n'Play does not implement file.sync.
  } finally {
    await file.close();
  }
}
