import {
  Client,
  KeyHistory,
  type TrustStore,
  UnknownKeyError,
  checkErasureReceipt,
  checkProof,
  receiptWithKeyChain,
} from "scribe-ledger";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Ledger } from "./harness.js";

const ledger = new Ledger().withErasure();
/** The ledger's three keys, and a proof that each has signed. */
const keys: string[] = [];
const proofs: string[] = [];
let changes: string[];

beforeAll(async () => {
  await ledger.start();
  for (let i = 0; i < 3; i++) {
    if (i > 0) await ledger.scribe("signing", "rotate", "--overlap", "0s");
    keys.push((await ledger.read("/checkpoint/key")).trim());
    const client = new Client(ledger.url, { verify: keys[i] });
    const { seq } = await client.put("k", "v");
    proofs.push((await client.prove("k", seq)).proof);
  }
  ({ changes } = JSON.parse(await ledger.read("/checkpoint/key/changes")) as { changes: string[] });
});
afterAll(() => ledger.remove());

const signerOf = async (history: KeyHistory, proof: string, named?: string) =>
  (await history.check((trusted) => checkProof(proof, trusted), named)).signer;

test("the first key verifies the proofs of later keys", async () => {
  for (const proof of proofs) expect((await checkProof(proof, keys[0])).entry.key).toBe("k");
});

test("a client requests the key changes once for many proofs", async () => {
  const spy = vi.fn(fetch);
  const client = new Client(ledger.url, { verify: keys[2], fetch: spy });
  const { seq } = await new Client(ledger.url).put("k", "v");
  for (let i = 0; i < 3; i++) await client.prove("k", seq);
  const requests = spy.mock.calls.filter(([url]) => (url as string).endsWith("/key/changes"));
  expect(requests).toHaveLength(1);
});

test("the first key verifies a receipt of the HTTP API once it has its chain", async () => {
  const client = new Client(ledger.url);
  await client.put("people/ann", "Ann", { subject: "ann" });
  const { subjectId } = await client.erase("ann");
  const bare = await ledger.read(`/v1/proof/erasure/${subjectId}`);
  await expect(checkErasureReceipt(bare, keys[0])).rejects.toThrow(UnknownKeyError);

  const indented = JSON.stringify(JSON.parse(bare), null, 2);
  const receipt = await checkErasureReceipt(receiptWithKeyChain(indented, changes), keys[0]);
  expect(receipt.subjectId).toBe(subjectId);
});

test.each([
  [0, ["retired", "retired", "successor"]],
  [1, ["predecessor", "retired", "successor"]],
  [2, ["predecessor", "predecessor", "given"]],
])("the history of key %i names each signer", async (given, signers) => {
  const history = await KeyHistory.of(keys[given], { changes });
  expect(history.valid).toEqual([keys[2]]);
  expect(history.retired).toEqual(keys.slice(given, 2));
  expect(await Promise.all(proofs.map((proof) => signerOf(history, proof, keys[0])))).toEqual(
    signers,
  );
});

test("a listed key is no predecessor unless changes lead from it to a valid key", async () => {
  const history = await KeyHistory.of(keys[2], { changes: changes.toSpliced(-1, 1) });
  await expect(signerOf(history, proofs[1])).rejects.toThrow(UnknownKeyError);
});

test("a trust state keeps a key retired, and limits what that key can have signed", async () => {
  let state = "";
  const trust: TrustStore = {
    name: "memory",
    load: () => Promise.resolve(state || undefined),
    update(change) {
      state = change(state || undefined) ?? state;
      return Promise.resolve();
    },
  };
  await new Client(ledger.url, { verify: keys[0], trust }).get("k");
  expect(await signerOf(await KeyHistory.of(keys[0], { state }), proofs[1])).toBe("retired");

  const shorter = state.replace(/\\n\d+\\n/, "\\n1\\n");
  const history = await KeyHistory.of(keys[0], { state: shorter });
  await expect(signerOf(history, proofs[1])).rejects.toThrow("its signing key was retired when");
});
