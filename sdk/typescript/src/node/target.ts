// Finds the file that the name of a trust file leads to:
// docs/reference/format/trust.md#links-and-owners.

import type { Stats } from "node:fs";
import {
  type FileHandle,
  access,
  constants,
  lstat,
  open,
  readlink,
  rmdir,
  stat,
} from "node:fs/promises";
import { dirname, isAbsolute, sep } from "node:path";

const MAX_LINKS = 40;

export interface Target {
  /** The name after following links. */
  path: string;
  /** The user and group of the files that root creates. */
  owner?: Stats | undefined;
}

interface Link {
  path: string;
  found: Stats;
}

/** Follows the links that `name` ends in. Throws if it cannot be a trust file. */
export async function resolveTarget(name: string): Promise<Target> {
  if (name === "-") {
    throw new Error("a trust file must be a regular file, and - means standard output");
  }
  let path = name;
  let found = await lstatIfExists(path);
  let links: Link[] = [];
  while (found?.isSymbolicLink()) {
    if (links.length === MAX_LINKS) throw new Error("too many levels of symbolic links");
    links.push({ path, found });
    const next = await readlink(path);
    // join would drop "..", which after a linked directory does not cancel the preceding element.
    path = isAbsolute(next) ? next : dirname(path) + sep + next;
    found = await lstatIfExists(path);
  }
  if (found && !found.isFile()) {
    throw new Error(`a trust file must be a regular file, and ${name} is not`);
  }

  const replaced = await findLinkIntoReadOnlyMount(links, path);
  if (replaced) {
    links = links.slice(0, links.indexOf(replaced));
    ({ path, found } = replaced);
  }

  if (!isRoot()) return { path };
  let owner = found;
  for (const user of links.map((link) => link.found.uid)) {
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

/**
 * Returns the last link that can be replaced, if the links end in a read-only mount, such as a
 * ConfigMap. Nobody can save to that mount.
 */
async function findLinkIntoReadOnlyMount(links: Link[], end: string): Promise<Link | undefined> {
  // On Windows, rmdir would remove a link to a directory.
  if (links.length === 0 || process.platform === "win32") return undefined;

  const isMountedItself = await failsAsReadOnly(access(end, constants.W_OK));
  if (!isMountedItself && !(await isInReadOnlyDirectory(end))) return undefined;

  for (const link of [...links].reverse()) {
    if (!(await isInReadOnlyDirectory(link.path))) return link;
  }
  return undefined;
}

/**
 * Reports whether a name that is not a directory is in one on a read-only mount. Node.js does not
 * report a mount's flags, and `access` fails for a user's permissions first. `rmdir` always fails
 * for such a name, and checks the mount first.
 */
function isInReadOnlyDirectory(path: string): Promise<boolean> {
  return failsAsReadOnly(rmdir(path));
}

async function failsAsReadOnly(call: Promise<void>): Promise<boolean> {
  try {
    await call;
    return false;
  } catch (error) {
    return hasErrno(error, "EROFS");
  }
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
  // Some systems reject even a call that changes nothing.
  const hasOwner = found.uid === owner.uid && found.gid === owner.gid;
  if (!isNew || hasOwner) return;
  try {
    await file.chown(owner.uid, owner.gid);
  } catch (error) {
    // Root lacks this privilege in many containers, and is then a user like any other.
    const { code = "" } = error as { code?: string };
    if (!["EPERM", "EACCES", "EINVAL", "ENOTSUP", "ENOSYS"].includes(code)) throw error;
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
