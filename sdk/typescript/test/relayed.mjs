// Makes the calls of the search with a dishonest relay. internal/test/dishonest/call.go defines the
// JSON forms of a call and a result, and goclient.go has the same mapping for the Go client.

import { Blob } from "node:buffer";
import { readFileSync } from "node:fs";
import * as scribe from "scribe-ledger";

/** The subject that is erased with `allPrefixes`. Without tenants, both forms have the same effect. */
const ALL_PREFIXES_SUBJECT = "ann";
const TRANSACTION_ATTEMPTS = 10;
const FETCH_ATTEMPTS = 3;
const HOLD_MS = 3_600_000;

/** Adds the offsets in a file to the clocks, so that the search can simulate a suspension. */
export function shiftClocks(file) {
  for (const [name, clock] of Object.entries({ wall: Date, monotonic: globalThis.performance })) {
    const real = clock.now.bind(clock);
    clock.now = () => real() + 1000 * JSON.parse(readFileSync(file, "utf8"))[name];
  }
}

/** The `fetch` of a caller, for each Transport of failure_search.go. */
export const FETCHES = {
  wrapped: (url, init) => globalThis.fetch(url, { ...init }),
  "retrying fetch": async (url, init) => {
    const body = init.body && (await new globalThis.Response(init.body).arrayBuffer());
    const send = () => globalThis.fetch(url, { ...init, body });
    for (let attempt = 1; attempt < FETCH_ATTEMPTS; attempt++) {
      const response = await send().catch(() => undefined);
      if (response && ![502, 503, 504].includes(response.status)) return response;
    }
    return send();
  },
};

const toText = (bytes) => Buffer.from(bytes).toString();
const defined = (fields) =>
  Object.fromEntries(Object.entries(fields).filter(([, v]) => v !== undefined));

const asOf = (c) => ({ asOf: c.as_of, asOfTime: c.as_of_time });
const reading = (c) => ({ ...asOf(c), stale: c.stale });
const period = (c) => ({ fromTime: c.from_time, toTime: c.to_time });
const paging = (c) => ({
  after: c.after,
  limit: c.limit,
  pageSize: c.page_size,
  keysOnly: c.keys_only,
});
const watching = (c) => ({
  prefix: c.prefix,
  from: c.from,
  after: c.after,
  limit: c.limit,
  keysOnly: c.keys_only,
});
const condition = (w) => defined({ ifSeq: w.if_seq, ifAbsent: w.if_absent, ifExists: w.if_exists });
const bounds = (w) => defined({ min: w.min, max: w.max });
const writing = (c) => ({ prove: c.prove, idempotencyKey: c.idempotency_key });
const putting = (c) => ({ ...condition(c.writes[0]), ...writing(c), noSubject: true });

function toBatchOp(w) {
  return {
    op: w.op,
    key: w.key,
    ...condition(w),
    ...(w.op === "put" && { value: w.value ?? "", noSubject: true }),
    ...(w.op === "add" && { amount: w.amount ?? 0, ...bounds(w) }),
  };
}

function toTransfer({ key, adds }) {
  const toAdd = (w) => ({ key: w.key, amount: w.amount ?? 0, ...bounds(w), ifExists: w.if_exists });
  return { key, adds: adds.map(toAdd) };
}

function toItem(entry) {
  const isReadable = !entry.erased && !entry.keyMissing;
  const value = isReadable ? entry.value : undefined;
  return {
    key: entry.key,
    seq: entry.seq,
    deleted: entry.op === "delete",
    value: value instanceof Uint8Array ? toText(value) : undefined,
    erased: entry.erased,
    checkpoint: entry.checkpoint?.size,
  };
}

/** Only the cursor states the size of a list's state. It follows the byte with the cursor's version. */
function toListItem(entry) {
  const { cursor } = entry;
  const size = cursor && Buffer.from(cursor, "base64url").readBigUInt64BE(1);
  return { ...toItem(entry), cursor, as_of: size };
}

const toFeedItem = (entry) => ({ ...toItem(entry), cursor: entry.position });
const toCoverage = ({ uncovered, exact }) => ({ uncovered, exact });

/** A receipt does not name its checkpoint. A proven one is covered by an accepted checkpoint. */
function toReceipt(c, receipt) {
  const seq = receipt.firstSeq ?? receipt.seq;
  return {
    seq,
    checkpoint: c.prove || c.provesWrites ? seq + BigInt(receipt.count ?? 1) : undefined,
    repeated: receipt.repeated,
    balances: receipt.balances ?? (receipt.balance === undefined ? undefined : [receipt.balance]),
  };
}

/** Returns the time one microsecond later. */
function nextMicrosecond(time) {
  const micros = BigInt(Date.parse(time.slice(0, 19) + "Z")) * 1000n + BigInt(time.slice(20, 26));
  const next = micros + 1n;
  const seconds = new Date(Number(next / 1000n)).toISOString().slice(0, 19);
  return `${seconds}.${String(next % 1_000_000n).padStart(6, "0")}Z`;
}

async function collect(result, list, convert) {
  for await (const listed of list) result.items.push(convert(listed));
}

function addVersion(result, version) {
  if (version) result.items.push(toItem(version));
}

/** Each call adds to `result` as it proceeds, so that an error keeps what was yielded before. */
const CALLS = {
  async get(client, c, result) {
    addVersion(result, await client.get(c.key, reading(c)));
  },
  async get_stream(client, c, result) {
    const version = await client.getStream(c.key, reading(c));
    if (!version) return;
    const chunks = [];
    for await (const chunk of version.value) chunks.push(chunk);
    result.items.push({ ...toItem(version), value: toText(Buffer.concat(chunks)) });
  },
  async get_many(client, c, result) {
    const versions = await client.getMany(c.keys, reading(c));
    if (versions.some((version) => version?.keyMissing))
      throw new scribe.ScribeError("the server lacks the key of a value");
    for (const version of versions) addVersion(result, version);
  },
  history(client, c, result) {
    const options = { ...reading(c), ...period(c), ...paging(c), reverse: c.reverse };
    return collect(result, client.history(c.key, options), toListItem);
  },
  range(client, c, result) {
    const options = { ...reading(c), ...paging(c), prefix: c.prefix, reverse: c.reverse };
    return collect(result, client.range(options), toListItem);
  },
  query(client, c, result) {
    const onCoverage = (coverage) => (result.coverage = toCoverage(coverage));
    const terms = { eq: c.eq ?? "", history: c.history, reverse: c.reverse };
    const options = { ...reading(c), ...paging(c), ...terms, onCoverage };
    return collect(result, client.query(c.index, options), toListItem);
  },
  entries(client, c, result) {
    const options = { ...paging(c), prefix: c.prefix, from: c.from };
    return collect(result, client.entries(options), toFeedItem);
  },
  async watch(client, c, result) {
    if (c.limit) await collect(result, client.watch(watching(c)), toFeedItem);
  },
  async watch_batches(client, c, result) {
    if (!c.limit) return;
    let event = 0;
    for await (const entries of client.watchBatches(watching(c))) {
      for (const entry of entries) result.items.push({ ...toFeedItem(entry), event });
      event++;
    }
  },
  statement(client, c, result) {
    const before = c.as_of === undefined ? undefined : c.as_of + 1;
    const lines = client.statement(c.key, { ...period(c), before, limit: c.limit });
    return collect(result, lines, ({ entry, amount, transferKey }) => ({
      ...toItem(entry),
      amount,
      transfer: transferKey,
    }));
  },
  async evidence(client, c, result) {
    const query = { index: c.index, eq: c.eq ?? "", allowIncomplete: true };
    const selection = c.index ? query : { prefix: c.prefix, partialPrefix: true };
    const options = { ...selection, history: c.history, asOfTime: c.as_of_time };
    const { claim, records, checkpoint } = await client.evidence(options);
    result.checkpoint = checkpoint.size;
    if (c.index) Object.assign(result, { as_of: claim.size, coverage: toCoverage(claim.coverage) });
    else result.end = claim.toTime ?? nextMicrosecond(claim.asOfTime);
    result.items = records.map(toItem);
  },
  async put(client, c, result) {
    const [{ key, value = "" }] = c.writes;
    Object.assign(result, toReceipt(c, await client.put(key, value, putting(c))));
  },
  async put_stream(client, c, result) {
    const [{ key, value = "" }] = c.writes;
    Object.assign(result, toReceipt(c, await client.putStream(key, new Blob([value]), putting(c))));
  },
  async delete(client, c, result) {
    const [w] = c.writes;
    const options = { ...condition(w), ...writing(c) };
    Object.assign(result, toReceipt(c, await client.delete(w.key, options)));
  },
  async add(client, c, result) {
    const [w] = c.writes;
    const options = { ...bounds(w), ...writing(c) };
    Object.assign(result, toReceipt(c, await client.add(w.key, w.amount ?? 0, options)));
  },
  async batch(client, c, result) {
    const receipt = await client.batch(c.writes.map(toBatchOp), writing(c));
    Object.assign(result, toReceipt(c, receipt));
  },
  async transact(client, c, result) {
    // Each key is read by itself, so that the relay can answer them from different states.
    const body = async (tx) => {
      result.items = [];
      for (const key of c.keys) addVersion(result, (await tx.getMany([key]))[0]);
      tx.put(c.writes[0].key, c.writes[0].value ?? "", { noSubject: true });
    };
    const options = { prove: c.prove, attempts: TRANSACTION_ATTEMPTS };
    Object.assign(result, toReceipt(c, (await client.transact(body, options)).receipt));
  },
  async pay(client, c, result) {
    const transfers = c.transfers.map(toTransfer);
    const toUnknown = (error) => ({ outcome: "unknown", error });
    const results =
      transfers.length === 1
        ? [await client.transfer(transfers[0].key, transfers[0].adds).catch(toUnknown)]
        : await client.transferMany(transfers);
    result.outcomes = results.map(({ outcome, seq, amountsUnproven, error }) => ({
      outcome,
      seq,
      amounts_unproven: amountsUnproven,
      ...(error && toFailure(error)),
    }));
  },
  async reserve(client, c, result) {
    const { key, adds } = toTransfer(c.transfers[0]);
    result.outcomes = [await toHoldOutcome(client.reserve(key, adds[0], { timeoutMs: HOLD_MS }))];
  },
  async capture(client, c, result) {
    const { key, adds } = toTransfer(c.transfers[0]);
    result.outcomes = [await toHoldOutcome(client.capture(key, adds))];
  },
  async void(client, c, result) {
    result.outcomes = [await toHoldOutcome(client.void(c.transfers[0].key))];
  },
  async change_terms(client, c, result) {
    const { state, ...texts } = c.terms;
    const toBound = (text) => (text === "none" || text === "rules" ? text : BigInt(text));
    const limits = Object.entries(texts).map(([name, text]) => [name, toBound(text)]);
    const calls = {
      frozen: () => client.freezeAccount(c.key),
      open: () => client.unfreezeAccount(c.key),
      limit: () => client.limitAccount(c.key, Object.fromEntries(limits)),
    };
    const { seq, balance, terms } = await calls[state ?? "limit"]();
    const [min, max] = [terms.min?.toString(), terms.max?.toString()];
    Object.assign(result, { seq, balances: [balance], terms: { min, max, state: terms.state } });
  },
  async erase(client, c, result) {
    const options = { allPrefixes: c.key === ALL_PREFIXES_SUBJECT, acceptPlaintext: true };
    const { seq, checkpoint } = await client.erase(c.key, options);
    Object.assign(result, { seq, checkpoint: checkpoint.size });
  },
  async erasure_receipt(client, c, result) {
    const { seq, checkpoint } = await client.erasureReceipt(c.key);
    Object.assign(result, { seq, checkpoint: checkpoint.size });
  },
  subject_records(client, c, result) {
    return collect(result, client.subjectRecords(c.key), toItem);
  },
  async audited(client, c, result) {
    const version = await client.get(c.key);
    if (!version) throw new scribe.ScribeError("the key to ask about has no live version");
    const { entries } = await client.audited(version, c.eq);
    Object.assign(result, { checkpoint: version.checkpoint.size, audited: entries });
  },
  async bulk_write(client, c, result) {
    const [w] = c.writes;
    let outcome;
    const onResult = (reported) => (outcome = reported);
    const writer = client.writer({ onResult, flushIntervalMs: Infinity });
    await writer.put(w.key, w.value ?? "", { ...condition(w), noSubject: true });
    await writer.flush();
    if (outcome.error) throw outcome.error;
    result.seq = outcome.seq;
    if (outcome.proven) result.checkpoint = outcome.seq + 1n;
  },
  async buffer(client, c, result) {
    result.reports = {};
    const onResult = ({ key, error }) => (result.reports[key] = error ? toFailure(error) : {});
    const writer = client.writer({ onResult, flushIntervalMs: Infinity });
    const reportDropped = (error) => {
      for (const { key } of error.dropped ?? []) onResult({ key, error });
      throw error;
    };
    const flush = () => writer.flush().catch(reportDropped);
    const flushesAfter = [Math.floor(c.writes.length / 2), c.writes.length];
    for (const [i, w] of c.writes.entries()) {
      // An operation stays queued after an error, and the last flush repeats what has failed.
      const put = writer.put(w.key, w.value, { ...condition(w), noSubject: true });
      await put.catch(reportDropped).catch(toFailure);
      if (flushesAfter.includes(i + 1)) await flush().catch(toFailure);
    }
    await flush();
  },
  async concurrent(client, c, result) {
    result.results = await Promise.all(c.calls.map((call) => relay(client, call)));
  },
  async checkpoint(client, c, result) {
    const { size } = await client.checkpoint();
    Object.assign(result, { seq: size, checkpoint: size });
  },
  async verify(client, c, result) {
    // `prove` needs a seq. Unlike a get, the history also names a delete or an erased version.
    for await (const newest of client.history(c.key, { limit: 1 })) {
      const { erased, value } = toItem(newest);
      const expected = defined({ erased, value });
      const { entry, checkpoint } = await client.prove(c.key, newest.seq, expected);
      result.items.push({ ...toItem(entry), checkpoint: checkpoint.size });
    }
  },
};

/** Throws an error again unless it is one of the SDK's own. */
function toFailure(error) {
  if (!(error instanceof scribe.ScribeError)) throw error;
  const cause = error instanceof scribe.OutcomeUnknownError ? error.cause : error;
  const isViolation = cause instanceof scribe.VerificationError;
  return {
    ...(cause !== error && cause instanceof scribe.ScribeError && !isViolation
      ? toFailure(cause)
      : { error: isViolation ? "violation" : "failed" }),
    message: error.message,
    unknown: error instanceof scribe.OutcomeUnknownError,
    idempotency_key: error.idempotencyKey,
    repeatable: error.repeatUntil?.getTime() > Date.now(),
  };
}

async function toHoldOutcome(call) {
  try {
    const { outcome, seq, amountsUnproven } = await call;
    return { outcome, seq, amounts_unproven: amountsUnproven };
  } catch (error) {
    const failure = { outcome: "unknown", ...toFailure(error) };
    if (error instanceof scribe.HoldNotFoundError) failure.error = "hold_not_found";
    if (error instanceof scribe.HoldExceededError) failure.error = "hold_exceeded";
    if (error instanceof scribe.AddRejectedError) failure.error = "rejected";
    return failure;
  }
}

/** Reports whether an error states something about the keys of a write. */
function isRejection(error) {
  const kinds = [scribe.ConditionFailedError, scribe.AddRejectedError];
  return kinds.some((kind) => error instanceof kind) || error.code === "key_not_found";
}

/** Makes one call, and returns its result. */
export async function relay(client, call) {
  const result = { items: [] };
  try {
    await CALLS[call.op](client, call, result);
  } catch (error) {
    Object.assign(result, toFailure(error));
    // The rejection of a transaction is about its reads, and not about `writes`.
    if (call.writes && call.op !== "transact" && isRejection(error)) result.error = "rejected";
    if (error instanceof scribe.ErasedError) result.error = "erased";
  }
  return result;
}
