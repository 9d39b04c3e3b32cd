import { createPublicKey, verify } from "node:crypto";
import {
  Client,
  type Ed25519Verify,
  VerificationError,
  checkCheckpoint,
  checkProof,
  setEd25519Fallback,
  tracePath,
  trustStorage,
} from "scribe-ledger";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Ledger } from "./harness.js";
import { withoutNative } from "./portable.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());
afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  setEd25519Fallback(undefined);
});

const verifyInNode: Ed25519Verify = (signature, message, publicKey) => {
  const jwk = { kty: "OKP", crv: "Ed25519", x: Buffer.from(publicKey).toString("base64url") };
  return verify(null, message, createPublicKey({ key: jwk, format: "jwk" }), signature);
};

test("a page on plain HTTP verifies with the fallback, and keeps its trust state", async () => {
  withoutNative();
  vi.stubGlobal("crypto", { getRandomValues: crypto.getRandomValues.bind(crypto) });
  vi.stubGlobal("navigator", {});
  vi.stubGlobal("isSecureContext", false);
  const items = new Map<string, string>();
  const trust = trustStorage({
    getItem: (name) => items.get(name) ?? null,
    setItem: (name, value) => void items.set(name, value),
  });
  const connect = () => new Client(ledger.url, { verify: ledger.key, trust });
  expect(connect).toThrow("setEd25519Fallback");

  setEd25519Fallback(verifyInNode);
  const client = connect();
  await client.put("large", "x".repeat(50_000));
  expect(await client.get("large")).toMatchObject({ proven: "current" });
  expect(items.get(trust.name)).toContain(ledger.key);
  const { note, size } = await client.checkpoint();
  const forged = note.replace(`\n${size}\n`, `\n${size + 1n}\n`);
  await expect(checkCheckpoint(forged, ledger.key)).rejects.toThrow("a signature is invalid");
});

test("trustStorage rejects the locks of Node.js, which exclude no other process", async () => {
  const setItem = vi.fn();
  const trust = trustStorage({ getItem: () => null, setItem });
  await expect(trust.update(() => "state")).rejects.toThrow("in Node.js, use trustFile");
  expect(setItem).not.toHaveBeenCalled();
});

test("the fallback is used only if WebCrypto lacks Ed25519", async () => {
  withoutNative();
  const note = await ledger.read("/checkpoint");
  const fallback = vi.fn(verifyInNode);
  setEd25519Fallback(fallback);
  await checkCheckpoint(note, ledger.key);
  expect(fallback).not.toHaveBeenCalled();
  vi.spyOn(crypto.subtle, "importKey").mockRejectedValue(new Error("unknown algorithm"));
  await checkCheckpoint(note, ledger.key);
  expect(fallback).toHaveBeenCalledOnce();
});

test("prove returns a path that leads to the root, unless a part is altered", async () => {
  const client = new Client(ledger.url, { verify: ledger.key });
  for (let i = 0; i < 7; i++) await client.put(`path/${i}`, "value", { prove: true });
  const { seq } = await client.put("path/5", "value");
  await client.put("path/6", "later", { prove: true });
  await expect(client.prove("path/5", seq, { value: "other" })).rejects.toThrow("value's hash");
  await expect(client.prove("path/6", seq)).rejects.toThrow(VerificationError);
  const {
    entry,
    checkpoint,
    proof,
    path: input,
  } = await client.prove("path/5", seq, { value: "value" });
  expect(await checkProof(proof, ledger.key, { value: "value" })).toEqual({ entry, checkpoint });
  const path = await tracePath(input);
  const { valueHash, leafHash } = entry;
  expect(path).toMatchObject({ valueHash, leafHash, root: checkpoint.root });
  expect(path.steps.map((step) => step.sibling)).toEqual(input.siblings);
  expect(path.steps[0].side).toBe(entry.seq % 2n ? "left" : "right");

  const altered = await tracePath({ ...input, siblings: input.siblings.with(1, leafHash) });
  const isSame = altered.steps.map((step, i) => step.hash === path.steps[i].hash);
  expect(isSame).toEqual(path.steps.map((_, i) => i < 1));
});
