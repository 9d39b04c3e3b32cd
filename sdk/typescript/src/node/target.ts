// Finds the file that the name of a trust file leads to:
// docs/reference/format/trust.md#links-and-owners.

import type { Stats } from "node:fs";
import { type FileHandle, constants, lstat, open, readlink, stat } from "node:fs/promises";
import { dirname, isAbsolute, sep } from "node:path";

const MAX_LINKS = 40;

export interface Target {
  /** The name after following links. */
  path: string;
  /** The user and group of the files that root creates. */
  owner?: Stats | undefined;
}

/** Follows the links that `name` ends in. Throws if it cannot be a trust file. */
export async function resolveTarget(name: string): Promise<Target> {
  if (name === "-") {
    throw new Error("a trust file must be a regular file, and - means standard output");
  }
  let path = name;
  let found = await lstatIfExists(path);
  const linkUsers: number[] = [];
  while (found?.isSymbolicLink()) {
    if (linkUsers.length === MAX_LINKS) throw new Error("too many levels of symbolic links");
    linkUsers.push(found.uid);
    const next = await readlink(path);
    // join would drop "..", which after a linked directory does not cancel the preceding element.
    path = isAbsolute(next) ? next : dirname(path) + sep + next;
    found = await lstatIfExists(path);
  }
  if (found && !found.isFile()) {
    throw new Error(`a trust file must be a regular file, and ${name} is not`);
  }
  if (!isRoot()) return { path };
  let owner = found;
  for (const user of linkUsers) {
    if (user === 0) continue;
    owner ??= await stat(dirname(path));
    if (owner.uid !== user) {
      throw new Error(
        `${name} leads through a link of user ${String(user)} to ${path}, which that user does ` +
          "not own; specify the file itself, or run as that user",
      );
    }
  }
  return { path, owner };
}

/** Opens the private file beside the target whose name has the suffix, such as its lock. */
export async function openSibling(
  { path, owner }: Target,
  suffix: string,
  flags: number,
): Promise<FileHandle> {
  const file = await open(path + suffix, isRoot() ? flags | constants.O_NOFOLLOW : flags, 0o600);
  try {
    if (owner && flags & constants.O_CREAT) await assignIfNew(file, owner);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

export function hasErrno(error: unknown, code: string): boolean {
  return (error as { code?: string } | undefined)?.code === code;
}

async function assignIfNew(file: FileHandle, owner: Stats): Promise<void> {
  const found = await file.stat();
  const isNew = found.uid === 0 && found.nlink === 1 && found.size === 0;
  if (!isNew) return;
  try {
    await file.chown(owner.uid, owner.gid);
  } catch (error) {
    // Root lacks this privilege in many containers, and is then a user like any other.
    const { code = "" } = error as { code?: string };
    if (!["EPERM", "EINVAL", "ENOTSUP", "ENOSYS"].includes(code)) throw error;
  }
}

async function lstatIfExists(path: string): Promise<Stats | undefined> {
  try {
    return await lstat(path);
  } catch (error) {
    if (hasErrno(error, "ENOENT")) return undefined;
    throw error;
  }
}

function isRoot(): boolean {
  return process.geteuid?.() === 0;
}
