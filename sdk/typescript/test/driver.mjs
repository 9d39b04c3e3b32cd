// Serves the scenario suite. internal/test/e2e/sdk/driver_test.go documents the protocol.

import { createWriteStream, openAsBlob, readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import * as scribe from "scribe-ledger";
import { tlsFetch, trustFile } from "scribe-ledger/node";

const KINDS = [
  [scribe.ConditionFailedError, "condition_failed"],
  [scribe.UnauthenticatedError, "unauthenticated"],
  [scribe.ForbiddenError, "forbidden"],
  [scribe.ServerError, "server"],
  [scribe.ProtocolError, "server"],
  [scribe.UnavailableError, "unavailable"],
  [scribe.OutcomeUnknownError, "outcome_unknown"],
  [scribe.VerificationError, "verification"],
  [scribe.InconclusiveError, "inconclusive"],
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

function entryOf(entry) {
  if (!entry) return null;
  const { keyBytes, seq, op, value, contentType } = entry;
  return {
    key: encode(keyBytes),
    seq,
    deleted: op === "delete",
    value: encode(value),
    content_type: contentType,
  };
}

async function collect(entries) {
  const list = [];
  for await (const entry of entries) list.push(entryOf(entry));
  return list;
}

let client;

const operations = {
  open(r) {
    client = new scribe.Client(r.endpoints ?? [], {
      ...(r.verify && { verify: r.verify }),
      trust: r.state_file && trustFile(r.state_file),
      accessKey: r.access_key,
      fetch: r.ca_file && tlsFetch({ ca: readFileSync(r.ca_file) }),
      maxAgeMs: r.max_age_ms,
      attempts: r.attempts,
      timeoutMs: r.timeout_ms,
    });
    return {};
  },
  put: (r) =>
    client
      .put(decode(r.key), decode(r.value), {
        ...condition(r),
        contentType: r.content_type,
        idempotencyKey: r.idempotency_key,
        prove: r.prove,
      })
      .then(({ seq }) => ({ seq })),
  delete: (r) =>
    client
      .delete(decode(r.key), { ...condition(r), idempotencyKey: r.idempotency_key })
      .then(({ seq }) => ({ seq })),
  get: async (r) => entryOf(await client.get(decode(r.key), { seq: r.seq, ...asOf(r) })),
  get_many: async (r) => (await client.getMany((r.keys ?? []).map(decode))).map(entryOf),
  history: (r) => collect(client.history(decode(r.key), { pageSize: r.page_size })),
  range(r) {
    const [prefix, start, end] = [r.prefix, r.start, r.end].map(decode);
    const filter = r.filter?.map((expression) => `(${expression})`).join(" and ");
    return collect(
      client.range({
        prefix,
        start,
        end,
        reverse: r.reverse,
        filter,
        pageSize: r.page_size,
        ...asOf(r),
      }),
    );
  },
  entries: (r) =>
    collect(client.entries({ from: r.from, prefix: decode(r.prefix), pageSize: r.page_size })),
  watch: (r) => collect(client.watch({ from: r.from, prefix: decode(r.prefix), limit: r.count })),
  async batch(r) {
    const ops = r.ops.map((op) => ({
      op: op.op,
      key: decode(op.key),
      ...condition(op),
      ...(op.op === "put" && { value: decode(op.value) }),
    }));
    return { first_seq: (await client.batch(ops, { idempotencyKey: r.idempotency_key })).firstSeq };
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
        `v${i}`,
      );
    }
    await writer.flush();
    return { seqs };
  },
  async evidence(r) {
    const [prefix, start, end] = [r.prefix, r.start, r.end].map(decode);
    const period = { asOfTime: r.as_of_time, fromTime: r.from_time, toTime: r.to_time };
    const evidence = await client.evidence({ prefix, start, end, history: r.history, ...period });
    writeFileSync(r.path, scribe.evidenceHtml(evidence));
    return evidence.records.map(entryOf);
  },
  check_evidence: async (r) =>
    (await scribe.checkEvidence(readFileSync(r.path), r.verify)).records.map(entryOf),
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
      code: error.code,
      idempotency_key: error.idempotencyKey,
    };
  }
  console.log(
    JSON.stringify(answer, (_, value) => (typeof value === "bigint" ? Number(value) : value)),
  );
}
