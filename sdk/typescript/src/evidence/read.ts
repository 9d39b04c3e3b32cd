// Compares a new evidence file with signed answers, because any member can record an extract.

import { type ByteString, toText } from "../base/bytes.js";
import { ScribeError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Answers } from "../proven/answers.js";
import { ProofDriver, requestOf } from "../proven/driver.js";
import type { Using } from "../proven/prover.js";
import { MICROSECOND, keysOf } from "../verify/claim.js";
import { parseDefinition } from "../verify/definition.js";
import type { Statement } from "../verify/evidence.js";
import type { LedgerRecord } from "../verify/record.js";
import type { Question } from "../verify/stateproof/answer.js";

/** Verifies that a file has the records that a read of the same state returns. */
export async function compareWithRead(
  { access, answers }: Using<"access" | "answers">,
  file: Statement,
  context: Context,
): Promise<void> {
  await new ProofDriver(access, context).obtain(requestOf("comparison", {}), {
    answer: () => compareWithAnswers(answers, file, context),
  });
}

async function compareWithAnswers(answers: Answers, file: Statement, context: Context) {
  const { history } = "query" in file ? file.query : file.claim;
  const q = await toQuestion(answers, file, context);
  const read = new Map<bigint | string, LedgerRecord>();
  for (;;) {
    const { records, hasMore, query, state } = await answers.ask("comparison", q, context);
    if (query && "query" in file) {
      const isSame = parseDefinition(toText(query.text)).id === file.definition.id;
      if (!isSame || query.supplement !== (file.clear ?? -1) + 1)
        throw new ScribeError("the index has changed while the file was made; make it again");
      const [a, b] = [query.coverage, file.coverage];
      check(!a.exact || !b.exact || a.uncovered === b.uncovered, "the file's coverage is false");
    }
    for (const record of records) read.set(history ? record.seq : record.key, record);
    if (!hasMore) break;
    const last = records[records.length - 1];
    [q.time, q.asOf] = [undefined, state.size];
    if (q.kind === "range") q.start = (last.key + "\0") as ByteString;
    if (q.kind === "changes") q.from = last.seq + 1n;
    if (q.kind === "query") q.cursor = query?.cursor ?? "";
  }
  const found = [...read.values()].filter(({ op }) => history || op === "put");
  const leaves = new Set(file.rows.map(({ record }) => record.leaf));
  const isSame = found.length === leaves.size && found.every(({ leaf }) => leaves.has(leaf));
  check(isSame, "the file differs from a verified read");
}

async function toQuestion(answers: Answers, file: Statement, context: Context): Promise<Question> {
  const base = { limit: 10_000, values: false };
  if ("query" in file)
    return { kind: "query", ...file.query, ...base, asOf: file.query.size, cursor: "" };
  const { history, fromTime } = file.claim;
  const period = { ...base, ...keysOf(file.claim), time: file.after.time - MICROSECOND };
  if (fromTime === undefined)
    return history ? { kind: "changes", ...period, from: 0n } : { kind: "range", ...period };
  const before = { ...base, items: [], wholeLedger: true, time: fromTime - MICROSECOND };
  const { state } = await answers.ask("comparison", { kind: "keys", ...before }, context);
  return { kind: "changes", ...period, from: state.size };
}
