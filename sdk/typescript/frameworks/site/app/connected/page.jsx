import { connection } from "next/server";
import { Client } from "scribe-ledger";
import { trustFile } from "scribe-ledger/node";

const ledger = new Client(process.env.LEDGER_URL, {
  verify: process.env.LEDGER_KEY,
  trust: trustFile(process.env.LEDGER_TRUST),
});

export default async function Page() {
  await connection();
  const entry = await ledger.get("greeting");
  return <p>{entry.text()}</p>;
}
