// An audit trail with a live follower. Usage: node audit-trail.js URL KEY_FILE
import { readFileSync, writeFileSync } from "node:fs";
import { Client } from "scribe-ledger";
import { trustFile } from "scribe-ledger/node";

interface AuditEvent {
  actor: string;
  action: string;
  amount?: number;
}

const [url = "http://127.0.0.1:8001", keyFile = "ledger.key"] = process.argv.slice(2);
const ledger = new Client(url, { verify: readFileSync(keyFile), trust: trustFile("audit.trust") });

/** Appends an event to the trail of a subject. Recording the same id again has no effect. */
function record(id: string, subject: string, event: AuditEvent) {
  return ledger.putJson(`audit/${subject}`, event, { idempotencyKey: id, prove: true });
}

/** Prints events as they commit. The watch proves each one, and that none was omitted. */
async function follow(limit: number) {
  let position = "start"; // A real follower stores this together with what it has derived.
  for await (const entry of ledger.watch({ prefix: "audit/", after: position, limit })) {
    const { actor, action } = entry.json<AuditEvent>();
    console.log(`live: ${actor} ${action} ${entry.key}`);
    position = entry.position;
  }
  return position;
}

/** Records what the application does, while the follower is watching. */
async function work() {
  await record("event-1", "invoice-7", { actor: "alice", action: "created", amount: 120 });
  const raised = await record("event-2", "invoice-7", {
    actor: "bob",
    action: "raised",
    amount: 9500,
  });
  await record("event-3", "invoice-8", { actor: "alice", action: "created", amount: 40 });
  await record("event-4", "invoice-7", { actor: "carol", action: "approved" });
  return raised;
}

const [position, raised] = await Promise.all([follow(4), work()]);
console.log(`the follower would resume after ${position}`);

// The history of a key is its complete trail, newest first.
for await (const entry of ledger.history("audit/invoice-7")) {
  const { actor, action } = entry.json<AuditEvent>();
  console.log(`trail: ${entry.time} ${actor} ${action}`);
}

// A filter finds events in all trails.
for await (const entry of ledger.entries({ prefix: "audit/", filter: "amount > 1000" })) {
  console.log(`large: ${entry.key} ${entry.text()}`);
}

// Anyone who has the verifier key can check this file, without a server.
writeFileSync("raised.tlog-proof", raised.proof ?? "");
console.log("saved raised.tlog-proof");
