import { Client } from "scribe-ledger";

const ledger = new Client(process.env.LEDGER_URL, { verify: process.env.LEDGER_KEY });

export default async function Page() {
  const entry = await ledger.get("greeting");
  return <p>{entry.text()}</p>;
}
