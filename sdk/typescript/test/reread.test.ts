// A running client whose key or trust store changes. A fetch function plays the ledger's members.

import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Client,
  type ClientOptions,
  type Fetch,
  ForkError,
  ServerError,
  UnavailableError,
  VerificationError,
} from "scribe-ledger";
import { trustFile, verifierKeyFile } from "scribe-ledger/node";
import { afterEach, beforeEach, expect, test } from "vitest";
import { problemOf } from "./harness.js";

const [OLD, NEW, RESTORED] = ["test", "test/0000000a", "test/0000000a/0000000b"];
const ENDPOINTS = ["http://127.0.0.1:7001", "http://127.0.0.1:7002"];

type Member = (method: string, path: string) => Response;

const hash = (...parts: (string | Buffer)[]) =>
  createHash("sha256")
    .update(Buffer.concat(parts.map((part) => Buffer.from(part))))
    .digest();

/** The signing key of an origin. */
class Signer {
  readonly verifier: string;
  changes: string[] = [];
  private readonly pair = generateKeyPairSync("ed25519");
  private readonly id: Buffer;

  constructor(readonly origin: string) {
    const raw = this.pair.publicKey.export({ type: "spki", format: "der" }).subarray(-32);
    const key = Buffer.concat([Buffer.of(1), raw]);
    this.id = hash(origin, "\n", key).subarray(0, 4);
    this.verifier = `${origin}+${this.id.toString("hex")}+${key.toString("base64")}`;
  }

  sign(body: string): string {
    const signature = sign(null, Buffer.from(body), this.pair.privateKey);
    return `— ${this.origin} ${Buffer.concat([this.id, signature]).toString("base64")}\n`;
  }

  /** Publishes a failover that has kept the one entry "a". */
  succeed(former: Signer): void {
    const end = `former ${former.origin} 1\nends ${hash("\0a").toString("hex")}`;
    const body = `scribe ledger keys, version 1\norigin ${this.origin}\nafter 1\ncluster 1\nreason restored\n${end}\nkey ${this.verifier}\n`;
    this.changes = [`${body}\n${this.sign(body)}${former.sign(body)}`];
  }

  /** Returns a member with one or two entries. */
  member(entries: string[], generation = "0"): Member {
    const leaves = entries.map((entry) => hash("\0", entry));
    const root = leaves.length === 1 ? leaves[0] : hash("\x01", ...leaves);
    const body = `${this.origin}\n${leaves.length}\n${root.toString("base64")}\n`;
    const init = { headers: { "x-scribe-generation": generation } };
    return (method, path) => {
      if (method === "PUT") return problem(503, "no_leader");
      if (path === "/checkpoint") return new Response(`${body}\n${this.sign(body)}`, init);
      const proof = leaves.slice(1).map((leaf) => leaf.toString("hex"));
      return Response.json({ changes: this.changes, from: 1, to: 2, proof }, init);
    };
  }
}

function problem(status: number, code: string): Response {
  const headers = { "content-type": "application/problem+json" };
  return new Response(problemOf(code, { status }), { status, headers });
}

let dir: string;
let members: Member[];
/** The methods of the requests that the second member has received. */
let received: string[];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "scribe-reread-"));
  received = [];
});
afterEach(() => rmSync(dir, { recursive: true }));

function connect(options: ClientOptions): Client {
  const fetch: Fetch = (url, { method = "GET" }) => {
    const { origin, pathname } = new URL(url);
    const at = ENDPOINTS.indexOf(origin);
    if (at === 1) received.push(method);
    return Promise.resolve(members[at](method, pathname));
  };
  return new Client(ENDPOINTS.slice(0, members.length), { fetch, attempts: 1, ...options });
}

function writeKeys(...signers: Signer[]): string {
  const file = join(dir, "key");
  writeFileSync(file, signers.map(({ verifier }) => verifier).join("\n"));
  return file;
}

test("only the key of a restore forgets the generations", async () => {
  const [old, next] = [new Signer(OLD), new Signer(NEW)];
  next.succeed(old);
  members = [next.member(["a", "b"], "1"), old.member(["a"])];
  const client = connect({ verify: verifierKeyFile(writeKeys(old)), proveWrites: false });
  await client.checkpoint();

  writeKeys(next);
  await expect(client.put("a", "1")).rejects.toThrow(UnavailableError);
  expect(received).not.toContain("PUT");
  writeKeys(new Signer(RESTORED));
  await expect(client.put("a", "1")).rejects.toThrow(UnavailableError);
  expect(received).toContain("PUT");
});

test.each([[["x"]], [["a", "x"]]])("an accepted loss hides no fork: %j", async (pinned) => {
  const [old, next, file] = [new Signer(OLD), new Signer(NEW), join(dir, "trust")];
  next.succeed(old);
  members = [old.member(pinned)];
  const warnings: string[] = [];
  const onHint = (text: string) => void warnings.push(text);
  const running = connect({ verify: old.verifier, trust: trustFile(file), onHint });
  const { note } = await running.checkpoint();
  rmSync(file);
  members = [next.member(["a", "b"])];
  await connect({ verify: old.verifier, trust: trustFile(file) }).acceptLoss();

  if (pinned.length === 1) return expect(running.checkpoint()).rejects.toThrow(ForkError);
  await running.checkpoint();
  expect(warnings.join()).toContain(JSON.stringify(note));
});

test("the key of an earlier pin stays retired", async () => {
  const [lost, next] = [new Signer(OLD), new Signer(OLD)];
  members = [lost.member(["a"])];
  const client = connect({ verify: verifierKeyFile(writeKeys(lost, next)) });
  await client.checkpoint();
  members = [next.member(["a", "b"])];
  await client.checkpoint();

  writeKeys(next);
  members = [new Signer(OLD).member(["a", "b"])];
  await expect(client.checkpoint()).rejects.toThrow(VerificationError);
  writeKeys(lost, next);
  members = [lost.member(["a", "b"])];
  await expect(client.checkpoint()).rejects.toThrow(VerificationError);
});

test.each([
  ["PUT", 503, UnavailableError, "the ledger is unavailable", 2],
  ["GET", 503, UnavailableError, "could not be asked", 2],
  ["GET", 401, ServerError, "unauthenticated", 1],
])("a stale member masks no error: %s %i", async (rejected, status, kind, text, rejections) => {
  const signer = new Signer(OLD);
  const code = status === 401 ? "unauthenticated" : "no_leader";
  const failing: Member = (method, path) =>
    method === rejected ? problem(status, code) : signer.member(["a"])(method, path);
  members = [new Signer(OLD).member(["a"]), failing];
  const client = connect({ verify: signer.verifier, attempts: 2 });
  await expect(client.checkpoint()).rejects.toThrow(VerificationError);

  const write = client.put("a", "1", { prove: true });
  await expect(write).rejects.toThrow(kind);
  await expect(write).rejects.toThrow(text);
  await expect(write).rejects.not.toThrow("accept any loss");
  expect(received.filter((method) => method === rejected)).toHaveLength(rejections);
});
