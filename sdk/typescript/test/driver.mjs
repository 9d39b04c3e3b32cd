// Serves the scenario suite. internal/test/e2e/sdk/driver_test.go documents the protocol.

import { createWriteStream, openAsBlob, readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import * as scribe from "scribe-ledger";
import { accessKeyFile, tlsFetch, trustFile, verifierKeyFile } from "scribe-ledger/node";
import "./recordrejections.mjs";
import { FETCHES, relay, shiftClocks } from "./relayed.mjs";

const KINDS = [
  [scribe.AddRejectedError, "add_rejected"],
  [DOMException, "cancelled"],
  [scribe.ConditionFailedError, "condition_failed"],
  [scribe.UnauthenticatedError, "unauthenticated"],
  [scribe.ForbiddenError, "forbidden"],
  [scribe.ServerError, "server"],
  [scribe.ProtocolError, "server"],
  [scribe.UnavailableError, "unavailable"],
  [scribe.OutcomeUnknownError, "outcome_unknown"],
  [scribe.VerificationError, "verification"],
  [scribe.InconclusiveError, "inconclusive"],
  [scribe.IncompleteError, "incomplete"],
  [scribe.PlaintextError, "plaintext"],
  [scribe.UnprovableError, "unprovable"],
  [scribe.InvalidArgumentError, "invalid"],
  [scribe.TrustStoreError, "invalid"],
];

const decode = (text) => Buffer.from(text ?? "", "base64");
const encode = (bytes) => bytes && Buffer.from(bytes).toString("base64");
const defined = (fields) =>
  Object.fromEntries(Object.entries(fields).filter(([, v]) => v !== undefined));
const condition = (r) => defined({ ifSeq: r.if_seq, ifAbsent: r.if_absent });
const asOf = (r) => ({ asOf: r.as_of, asOfTime: r.as_of_time });
const staleness = (r) => ({ stale: r.stale, maxStalenessMs: r.max_staleness_ms });
const cancel = (r) => ({ signal: r.cancel_ms && AbortSignal.timeout(r.cancel_ms) });
const bounds = (r) => defined({ min: r.min && BigInt(r.min), max: r.max && BigInt(r.max) });
const writing = (r) => ({ idempotencyKey: r.idempotency_key, prove: r.prove });
const accepting = (r) => defined({ allowIncomplete: r.allow_incomplete });
const erasureOf = ({ plaintext, receipt, closure }) => ({
  count: plaintext.count,
  keys: plaintext.examples.map(({ key }) => key),
  is_incomplete: plaintext.incomplete !== undefined,
  receipt: receipt?.json,
  is_closed: closure?.complete,
});
const selecting = (r) => ({
  filter: r.filter?.map((expression) => `(${expression})`).join(" and "),
  limit: r.limit,
  ...accepting(r),
});
const watching = (r) => ({
  from: r.from,
  prefix: decode(r.prefix),
  limit: r.count,
  onErasure: r.erasures && failOnErasure,
});

async function fetchOf(r) {
  if (r.fetch) return FETCHES[r.fetch];
  if (r.ca_file) return tlsFetch({ caFile: r.ca_file, certFile: r.cert_file, keyFile: r.key_file });
  if (!r.proxy) return undefined;
  const { ProxyAgent, fetch } = await import("undici");
  const dispatcher = new ProxyAgent(r.proxy);
  return (url, init) => fetch(url, { ...init, dispatcher });
}

function entryOf(entry) {
  if (!entry) return null;
  const { keyBytes, seq, op, contentType, batch } = entry;
  const value = entry.erased ? undefined : entry.value;
  return {
    key: encode(keyBytes),
    seq,
    deleted: op === "delete",
    value: encode(value),
    content_type: contentType,
    batch: batch && { first_seq: batch.firstSeq, count: batch.count },
  };
}

function detailsOf({ outcome, reason, amountsUnproven }) {
  return {
    outcome,
    reason_code: reason?.code,
    reason_key: reason?.key,
    reason_balance: reason?.balance?.toString(),
    amounts_unproven: amountsUnproven,
  };
}

function failOnErasure() {
  throw new Error("the watch has delivered an erasure");
}

async function collect(entries, convert = entryOf) {
  const list = [];
  for await (const entry of entries) list.push(convert(entry));
  return list;
}

if (process.argv.includes("--clocks")) shiftClocks(process.argv.at(-1));

let client, openWriter, provesWrites;

const operations = {
  async open(r) {
    client = new scribe.Client(r.endpoints ?? [], {
      ...(r.verify && { verify: r.verify }),
      ...(r.verify_file && { verify: verifierKeyFile(r.verify_file) }),
      ...(r.policy && { policy: r.policy }),
      trust: r.state_file && trustFile(r.state_file),
      accessKey: r.access_key_file ? accessKeyFile(r.access_key_file) : r.access_key,
      fetch: await fetchOf(r),
      maxAgeMs: r.max_age_ms,
      signedAnswers: r.signed_answers,
      proveWrites: !r.unproven_writes,
      attempts: r.attempts,
      timeoutMs: r.timeout_ms,
    });
    provesWrites = !!(r.verify || r.verify_file || r.state_file) && !r.unproven_writes;
    return {};
  },
  relayed: (r) => relay(client, { ...r.call, provesWrites }),
  accept_loss: () => client.acceptLoss().then(() => ({})),
  put: (r) =>
    client
      .put(decode(r.key), decode(r.value), {
        ...condition(r),
        contentType: r.content_type,
        ...defined({ subject: r.subject }),
        ...writing(r),
        ...cancel(r),
      })
      .then(({ seq }) => ({ seq })),
  delete: (r) =>
    client
      .delete(decode(r.key), { ...condition(r), idempotencyKey: r.idempotency_key })
      .then(({ seq }) => ({ seq })),
  get: async (r) =>
    entryOf(
      await client.get(decode(r.key), { seq: r.seq, ...asOf(r), ...staleness(r), ...cancel(r) }),
    ),
  get_many: async (r) => (await client.getMany((r.keys ?? []).map(decode), asOf(r))).map(entryOf),
  history: (r) =>
    collect(
      client.history(decode(r.key), {
        pageSize: r.page_size,
        toTime: r.to_time,
        asOf: r.as_of,
        ...selecting(r),
      }),
    ),
  statement: (r) =>
    collect(client.statement(decode(r.key), { before: r.before, toTime: r.to_time }), (line) =>
      entryOf(line.entry),
    ),
  range(r) {
    const [prefix, start, end] = [r.prefix, r.start, r.end].map(decode);
    return collect(
      client.range({
        prefix,
        start,
        end,
        reverse: r.reverse,
        ...selecting(r),
        pageSize: r.page_size,
        ...asOf(r),
        ...staleness(r),
      }),
    );
  },
  query: (r) =>
    collect(
      client.query(r.index, {
        eq: r.eq ?? [],
        after: r.after,
        ...selecting(r),
        reverse: r.reverse,
        pageSize: r.page_size,
        ...asOf(r),
      }),
    ),
  entries: (r) =>
    collect(
      client.entries({
        from: r.from,
        prefix: decode(r.prefix),
        pageSize: r.page_size,
        toTime: r.to_time,
        ...selecting(r),
      }),
    ),
  watch: (r) => collect(client.watch(watching(r))),
  async erase(r) {
    const options = { acceptPlaintext: r.accept_plaintext };
    const receipt = await client.erase(r.subject ?? { id: r.subject_id }, options);
    return erasureOf({ plaintext: receipt.plaintext, receipt });
  },
  async close_tenant(r) {
    const closure = await client.closeTenant(r.name, { acceptPlaintext: r.accept_plaintext });
    return erasureOf({ plaintext: closure.plaintext, closure });
  },
  erasure_receipt: (r) => client.erasureReceipt(r.subject_id).then(() => ({})),
  subject_records: (r) => collect(client.subjectRecords(r.subject)),
  watch_batches: (r) => collect(client.watchBatches(watching(r)), (batch) => batch.map(entryOf)),
  async watch_erasures(r) {
    const seqs = [];
    const onErasure = ({ seq }) => void seqs.push(Number(seq));
    await collect(client.watch({ ...watching(r), onErasure, onExpiry: onErasure }));
    return seqs;
  },
  async add(r) {
    const { seq, balance } = await client.add(decode(r.key), BigInt(r.amount), {
      ...bounds(r),
      ...writing(r),
    });
    return { seq, balances: [String(balance)] };
  },
  async batch(r) {
    const ops = r.ops.map((op) => ({
      op: op.op,
      key: decode(op.key),
      ...condition(op),
      ...(op.op === "put" && { value: decode(op.value) }),
      ...(op.op === "add" && { amount: BigInt(op.amount), ...bounds(op) }),
    }));
    const { firstSeq, balances } = await client.batch(ops, writing(r));
    return { first_seq: firstSeq, balances: balances?.map(String) };
  },
  async transact(r) {
    const body = async (tx) => {
      const reads = [];
      for (const op of r.ops) {
        const key = decode(op.key);
        if (op.op === "add") tx.add(key, BigInt(op.amount), bounds(op));
        else if (op.op === "put") tx.put(key, decode(op.value));
        else if (op.op === "range") await collect(tx.range({ prefix: decode(op.prefix) }), String);
        else reads.push(encode((await tx.get(key))?.value));
      }
      return reads;
    };
    const { value, receipt } = await client.transact(body, writing(r));
    return { reads: value, balances: receipt?.balances?.map(String) };
  },
  async transfer(r) {
    await client.transact(async (tx) => {
      const add = async (key, amount) =>
        tx.put(key, String(BigInt((await tx.get(key))?.text() ?? 0) + amount));
      await add(decode(r.from), -BigInt(r.amount));
      await add(decode(r.to), BigInt(r.amount));
    });
    return {};
  },
  async pay(r) {
    const transfers = r.transfers.map((t) => ({
      key: t.key,
      adds: [
        { key: t.from, amount: -t.amount, ...(!t.unbounded && { min: 0 }) },
        { key: t.to, amount: t.amount, ifExists: t.if_exists },
      ],
      data: JSON.parse(t.data || "null"),
      ...(t.subject && { subject: t.subject }),
    }));
    const describe = r.details ? detailsOf : (result) => result.outcome;
    if (transfers.length !== 1) return (await client.transferMany(transfers)).map(describe);
    const [{ key, adds, ...options }] = transfers;
    return [describe(await client.transfer(key, adds, options))];
  },
  async bulk(r) {
    const seqs = [];
    const writer = client.writer({
      onResult({ seq, error }) {
        if (error) throw error;
        seqs.push(seq);
      },
    });
    for (let i = 0; i < r.count; i++) {
      await writer.put(
        Buffer.concat([decode(r.prefix), Buffer.from(String(i).padStart(8, "0"))]),
        `v${i}`.padEnd(r.value_size ?? 0, "."),
      );
    }
    await writer.flush();
    return { seqs };
  },
  writer_open(r) {
    openWriter = client.writer({ flushIntervalMs: r.flush_ms });
    return {};
  },
  writer_put: (r) => openWriter.put(decode(r.key), decode(r.value), condition(r)).then(() => ({})),
  writer_close: () => openWriter.close().then(() => ({})),
  close: () => client.close().then(() => ({})),
  json: async (r) => ({
    receipt: JSON.stringify(await client.put(decode(r.key), decode(r.value))),
    entry: JSON.stringify(await client.get(decode(r.key))),
  }),
  get_integer: async (r) =>
    String((await client.get(decode(r.key))).json({ bigint: true })[r.field]),
  async evidence(r) {
    const [prefix, start, end] = [r.prefix, r.start, r.end].map(decode);
    const period = { asOfTime: r.as_of_time, fromTime: r.from_time, toTime: r.to_time };
    const query = { index: r.index, eq: r.eq ?? [], ...asOf(r), ...accepting(r) };
    const selection = r.index ? query : { prefix, start, end, ...period };
    const { history, neighbors, auditor } = r;
    const evidence = await client.evidence({ ...selection, history, neighbors, auditor });
    writeFileSync(r.path, scribe.evidenceHtml(evidence));
    return evidence.records.map(entryOf);
  },
  check_evidence: async (r) =>
    (await scribe.checkEvidence(readFileSync(r.path), r.verify, accepting(r))).records.map(entryOf),
  put_file: async (r) => ({
    seq: (await client.putStream(decode(r.key), await openAsBlob(r.path))).seq,
  }),
  async get_file(r) {
    const version = await client.getStream(decode(r.key));
    if (!version) return null;
    await pipeline(version.value, createWriteStream(r.path));
    return { seq: version.seq };
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  let answer;
  try {
    answer = { ok: await operations[request.op](request) };
  } catch (error) {
    const kind = KINDS.find(([Class]) => error instanceof Class)?.[1];
    answer = {
      error: kind ?? "crash",
      message: kind ? error.message : error.stack,
      code: error.code?.toString(),
      key: encode(error.keyBytes),
      balance: error.balance?.toString(),
      idempotency_key: error.idempotencyKey,
      erasure: kind === "plaintext" ? erasureOf(error) : undefined,
    };
  }
  console.log(
    JSON.stringify(answer, (_, value) => (typeof value === "bigint" ? Number(value) : value)),
  );
}
