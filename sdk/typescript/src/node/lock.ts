// The lock of a trust file, which must exclude Go's flock. Node.js has no such call.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { type FileHandle, constants } from "node:fs/promises";
import { sleep } from "../base/async.js";
import { type Target, hasErrno, openSibling } from "./target.js";

/** The flag with which `open` takes an exclusive lock, on the systems that have one. */
const O_EXLOCK: Partial<Record<string, number>> = {
  darwin: 0x20,
  freebsd: 0x20,
  netbsd: 0x20,
  openbsd: 0x20,
  win32: 0x1000_0000,
};

/** Waits for an exclusive lock. Closing the handle releases it, and so does the process's exit. */
export async function lockFile(target: Target, signal?: AbortSignal): Promise<FileHandle> {
  const flags = constants.O_RDWR | constants.O_CREAT;
  const exclusive = O_EXLOCK[process.platform];
  if (!exclusive) return flock(await openSibling(target, ".lock", flags), signal);
  for (;;) {
    try {
      return await openSibling(target, ".lock", flags | exclusive | constants.O_NONBLOCK);
    } catch (error) {
      if (!hasErrno(error, "EAGAIN") && !hasErrno(error, "EBUSY")) throw error;
      await sleep(1 + 20 * Math.random(), signal);
    }
  }
}

/** Runs flock(1) on the open file. The lock belongs to that, and so outlasts the child. */
async function flock(file: FileHandle, signal?: AbortSignal): Promise<FileHandle> {
  try {
    const child = spawn("flock", ["-x", "3"], {
      stdio: ["ignore", "ignore", "ignore", file.fd],
      signal,
    });
    const [status] = (await once(child, "exit")) as [number | null];
    if (status !== 0) throw new Error("flock failed; keep the file on a file system with locks");
    return file;
  } catch (cause) {
    await file.close();
    if (!hasErrno(cause, "ENOENT")) throw cause;
    throw new Error("the flock command is missing; install util-linux or BusyBox", { cause });
  }
}
