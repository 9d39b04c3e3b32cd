// The audit trails of three tenants in one ledger. Usage: node audit-trail.js URL KEY_FILE
import { readFileSync, writeFileSync } from "node:fs";
import {
  type BatchOp,
  Client,
  ConditionFailedError,
  type Entry,
  ServerError,
  evidenceHtml,
} from "scribe-ledger";
import { trustFile } from "scribe-ledger/node";

interface AuditEvent {
  at: string;
  actor: string;
  action: string;
  amount: number;
  targets?: string[];
}

/** Leads from one target of an event to the event's key. */
interface TargetLink {
  target: string;
  event: string;
}

const [url = "http://127.0.0.1:8001", keyFile = "ledger.pub"] = process.argv.slice(2);

/** Returns a new verifying client that uses the access key in NAME-access.key. */
function connect(name: string) {
  return new Client(url, {
    accessKey: readFileSync(`${name}-access.key`),
    verify: readFileSync(keyFile),
    trust: trustFile(`${name}.trust`),
  });
}
const admin = connect("admin");
const backend = connect("backend");
const provisioner = connect("signup");

/** Creates a tenant, and an access key with which it reads its trail and erases its people. */
async function signUp(tenant: string) {
  try {
    // Without ifAbsent, a second customer of this name would get to read the first one's events.
    await provisioner.createTenant(tenant);
  } catch (error) {
    const isTaken = error instanceof ServerError && error.code === "tenant_exists";
    if (!isTaken) throw error;
    console.log(`the name ${tenant} is taken`);
    return;
  }
  const rights = { tenant, role: "reader", manageSubjects: true } as const;
  const secret = await provisioner.issueAccessKey(tenant, rights);
  writeFileSync(`${tenant}-access.key`, secret, { mode: 0o600 });
  console.log(`signed up ${tenant}`);
}

/** Appends an event, encrypted for its actor. Recording the same id again has no effect. */
async function record(tenant: string, id: number, event: AuditEvent) {
  const key = `${tenant}/events/${id}`;
  const put = { op: "put", subject: event.actor, ifAbsent: true } as const;
  const batch: BatchOp[] = [{ ...put, key, json: event }];
  // An encrypted document has only one row in an index, so each target needs its own entry.
  for (const [n, target] of (event.targets ?? []).entries()) {
    const link: TargetLink = { target, event: key };
    batch.push({ ...put, key: `${tenant}/targets/${id}/${n}`, json: link });
  }
  try {
    await backend.batch(batch);
  } catch (error) {
    if (!(error instanceof ConditionFailedError)) throw error;
  }
}

function describe(entry: Entry) {
  if (entry.expired) return `${entry.key} (expired)`;
  if (entry.erased) return `${entry.key} (erased)`;
  const { actor, action, amount } = entry.json<AuditEvent>();
  return `${entry.key} ${actor} ${action} ${amount}`;
}

/** Returns one page of a day's events, newest first. It keeps no state between pages. */
async function search(tenant: string, from: string, to: string, after?: string) {
  const [page, limit] = [[] as Entry[], 2];
  const options = { from, to, reverse: true, after, limit: limit + 1 };
  for await (const entry of connect(tenant).query("by-time", options)) page.push(entry);
  return { events: page.slice(0, limit), next: page.at(limit) && page[limit - 1].cursor };
}

await signUp("initech");
await signUp("acme");

// The contract with acme says to keep events for 13 months.
await admin.setRetention("acme", 13);

// One backend writes for all tenants. An event's key decides whose subject its actor is.
const at = "2026-03-01T10:00:00Z";
await record("acme", 1, { at, actor: "alice", action: "charged", amount: 120.1 });
await record("acme", 2, { at, actor: "bob", action: "charged", amount: 9500.2 });
await record("acme", 2, { at, actor: "bob", action: "charged", amount: 9500.2 }); // a duplicate
await record("acme", 3, { at, actor: "alice", action: "refunded", amount: -20 });
await record("globex", 1, { at, actor: "alice", action: "charged", amount: 40 });
await record("initech", 1, { at, actor: "carol", action: "charged", amount: 7 });

// The cursor separates events with equal times, and keeps later events out of the search.
const day = ["2026-03-01", "2026-03-02"] as const;
const first = await search("acme", ...day);
const targets = ["invoice-7", "invoice-8"];
const earlier = "2026-03-01T09:00:00Z";
await record("acme", 4, { at: earlier, actor: "bob", action: "paid", amount: 5, targets });
const second = await search("acme", ...day, first.next);
for (const [n, { events, next }] of [first, second].entries())
  console.log(`page ${n + 1}: ${events.map(({ key }) => key).join(", ")}${next ? ", more" : ""}`);

// Either of its targets finds the payment.
const acme = connect("acme");
for (const target of targets) {
  for await (const link of acme.query("by-target", { eq: target })) {
    if (!link.erased) console.log(`target ${target}: ${link.json<TargetLink>().event}`);
  }
}

// Anyone who has the verifier key can check this file. It names nothing of another tenant.
const evidence = await acme.evidence({ prefix: "acme/events/", totals: ["amount"] });
writeFileSync("evidence.html", evidenceHtml(evidence), { mode: 0o600 });
console.log(`saved evidence.html with ${evidence.records.length} events`);

// Alice asks acme for her data, and then for its erasure. The alice of globex is another person.
for await (const entry of acme.subjectRecords("alice"))
  console.log(`access request: ${describe(entry)}`);
const { subject, complete, left, remains } = await acme.erase("alice");
console.log(`acme erased ${subject}: ${complete && !left ? "complete" : "incomplete"}`);
console.log(`remains: ${remains?.summary}`);

// A scheduler makes this call daily. Nothing is due yet, because the events were just written.
const expiry = await connect("expiry").expire();
for (const { tenant, months, expired, remains } of expiry.tenants) {
  console.log(`${tenant} keeps ${months} months: expired the values of ${expired} people`);
  console.log(`still in clear: ${JSON.stringify(remains?.clearFields)}`);
}

const closure = await provisioner.closeTenant("initech");
console.log(
  `closed initech: ${closure.complete ? "complete" : "incomplete"}, ${closure.erased} erased, ${closure.unencrypted} unencrypted`,
);
console.log(`still in clear: ${JSON.stringify(closure.remains?.clearFields)}`);

for (const tenant of ["acme", "globex", "initech"]) {
  for await (const entry of backend.range({ prefix: `${tenant}/events/` }))
    console.log(`list: ${describe(entry)}`);
}
