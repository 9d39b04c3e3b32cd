// Links and owners of trust files. sdk/testdata/README.md defines the vectors.

import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { trustFile } from "scribe-ledger/node";
import { expect, onTestFinished, test } from "vitest";

interface File {
  path: string;
  type: "directory" | "state" | "pipe" | "link";
  target?: string;
  owner?: number;
}

interface Vector {
  name: string;
  as_root?: boolean;
  files: File[];
  read_only?: string;
  state: string;
  want?: string;
  owner?: number;
}

const table = new URL("../../testdata/state_files.json", import.meta.url);
const vectors = JSON.parse(fs.readFileSync(table, "utf8")) as Vector[];
const user = process.geteuid?.();

function create(root: string, { path, type, target = "", owner }: File): void {
  const name = join(root, path);
  if (type === "directory") fs.mkdirSync(name);
  if (type === "state") fs.writeFileSync(name, "old");
  if (type === "pipe") execFileSync("mkfifo", [name]);
  if (type === "link") fs.symlinkSync(target.startsWith("/") ? root + target : target, name);
  if (owner) fs.lchownSync(name, owner, owner);
}

function listFiles(dir: string): string[] {
  return fs.readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const name = join(dir, entry.name);
    return entry.isDirectory() ? listFiles(name) : [name];
  });
}

async function save(name: string): Promise<void> {
  const store = trustFile(name);
  await store.load();
  await store.update(() => "new");
  const { hashes } = store as unknown as { hashes: { append(nodes: Uint8Array): Promise<void> } };
  await hashes.append(new Uint8Array(48));
}

for (const vector of vectors) {
  test.skipIf(vector.as_root && user !== 0)(vector.name, async ({ skip }) => {
    const root = fs.mkdtempSync(join(tmpdir(), "scribe-"));
    onTestFinished(() => {
      fs.rmSync(root, { recursive: true });
    });
    for (const file of vector.files) create(root, file);
    if (vector.read_only) {
      const dir = join(root, vector.read_only);
      if (spawnSync("mount", ["--bind", "-o", "ro", dir, dir]).status !== 0) skip();
      onTestFinished(() => {
        execFileSync("umount", [dir]);
      });
    }
    const before = listFiles(root);
    const saved = save(vector.state === "-" ? "-" : join(root, vector.state));
    if (vector.want === undefined) {
      await expect(saved).rejects.toThrow();
      expect(listFiles(root)).toEqual(before);
      return;
    }
    await saved;
    const want = join(root, vector.want);
    const written = [want, want + ".lock", want + ".hashes"];
    expect(new Set(listFiles(root))).toEqual(new Set([...before, ...written]));
    expect(fs.readFileSync(want, "utf8")).toBe("new");
    for (const name of written) {
      const { mode, uid, gid } = fs.lstatSync(name);
      expect(mode).toBe(fs.constants.S_IFREG | 0o600);
      expect([uid, gid]).toEqual([vector.owner ?? user, vector.owner ?? gid]);
    }
  });
}
