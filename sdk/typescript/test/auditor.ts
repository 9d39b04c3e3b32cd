import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import type { Ledger } from "./harness.js";

/** Returns an auditor's key, and a function that returns the line which cosigns a note. */
export function newCosigner(name = "auditor/acme") {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const raw = Buffer.from([4, ...publicKey.export({ type: "spki", format: "der" }).subarray(-32)]);
  const id = createHash("sha256").update(`${name}\n`).update(raw).digest().subarray(0, 4);
  const key = `${name}+${id.toString("hex")}+${raw.toString("base64")}`;

  function signLine(note: string, seconds: number): string {
    const time = Buffer.alloc(8);
    time.writeBigUInt64BE(BigInt(seconds));
    const message = Buffer.from(`cosignature/v1\ntime ${seconds}\n${note.split("\n\n")[0]}\n`);
    const signature = Buffer.concat([id, time, sign(null, message, privateKey)]);
    return `— ${name} ${signature.toString("base64")}\n`;
  }

  return { key, signLine };
}

/** Returns an auditor that confirms a ledger without checking it. */
export function newAuditor(ledger: Ledger, name = "auditor/acme") {
  const { key, signLine } = newCosigner(name);

  async function confirm(): Promise<void> {
    const note = await ledger.read("/checkpoint?current=1");
    const checkpoint = note + signLine(note, Math.floor(Date.now() / 1000));
    const body = JSON.stringify({ auditor: key, checkpoint });
    const response = await fetch(`${ledger.url}/v1/audits`, { method: "POST", body });
    if (!response.ok) throw new Error(await response.text());
  }

  async function confirmDuring<T>(call: Promise<T>): Promise<T> {
    while (await Promise.race([call.then(() => false), setTimeout(50, true)])) await confirm();
    return call;
  }

  return { key, confirm, confirmDuring };
}
