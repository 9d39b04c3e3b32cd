// The audit trails of two tenants in one ledger. Usage: node audit-trail.js URL KEY_FILE
import { readFileSync, writeFileSync } from "node:fs";
import { Client, ConditionFailedError, type Entry, evidenceHtml } from "scribe-ledger";
import { trustFile } from "scribe-ledger/node";

interface AuditEvent {
  actor: string;
  action: string;
  amount: number;
}

const [url = "http://127.0.0.1:8001", keyFile = "ledger.key"] = process.argv.slice(2);

/** Opens a tenant's trail with that tenant's own access key. */
function openTrail(tenant: string) {
  const ledger = new Client(url, {
    accessKey: readFileSync(`${tenant}.key`),
    verify: readFileSync(keyFile),
    trust: trustFile(`${tenant}.trust`),
  });
  return { ledger, prefix: `${tenant}/events/` };
}
type Trail = ReturnType<typeof openTrail>;

/** Appends an event, encrypted for its actor. Recording the same id again has no effect. */
async function record({ ledger, prefix }: Trail, id: string, event: AuditEvent) {
  try {
    await ledger.putJson(prefix + id, event, { subject: event.actor, ifAbsent: true, prove: true });
  } catch (error) {
    if (!(error instanceof ConditionFailedError)) throw error;
  }
}

function describe(entry: Entry) {
  if (entry.erased) return `${entry.key} (erased)`;
  const { actor, action, amount } = entry.json<AuditEvent>();
  return `${entry.key} ${actor} ${action} ${amount}`;
}

/** Prints new events. The watch proves each one, and a member signs that none is omitted. */
async function follow({ ledger, prefix }: Trail, position: string, limit: number) {
  for await (const entry of ledger.watch({ prefix, after: position, limit })) {
    console.log(`watch: ${describe(entry)}`);
    position = entry.position; // A real follower stores this together with what it has derived.
  }
  return position;
}

const [acme, globex] = [openTrail("acme"), openTrail("globex")];
const [position] = await Promise.all([
  follow(acme, "start", 1),
  record(acme, "1", { actor: "alice", action: "charged", amount: 120.1 }),
]);
await record(globex, "1", { actor: "alice", action: "charged", amount: 40 });
await record(acme, "2", { actor: "bob", action: "charged", amount: 9500.2 });
await record(acme, "3", { actor: "bob", action: "refunded", amount: -20 });
console.log(`resuming after ${position}`);
await follow(openTrail("acme"), position, 2);

// Anyone who has the verifier key can check this file. It names nothing of another tenant.
const statement = await acme.ledger.evidence({ prefix: acme.prefix, totals: ["amount"] });
writeFileSync("statement.html", evidenceHtml(statement));
console.log(`saved statement.html with ${statement.records.length} events`);

// Each tenant has its own subjects, so the alice of globex is another person.
console.log(`acme erased ${(await acme.ledger.erase("alice")).subject}`);
for (const { ledger, prefix } of [acme, globex]) {
  for await (const entry of ledger.range({ prefix })) console.log(`list: ${describe(entry)}`);
}
