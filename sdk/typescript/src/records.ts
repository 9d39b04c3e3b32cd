// Lists the versions that are encrypted for one person.

import { toBytes, toText } from "./base/bytes.js";
import { Fields, parseUint } from "./base/fields.js";
import { type Listed, parseListed } from "./entry.js";
import { check, checkArgument } from "./errors.js";
import type { Context, Transport } from "./http/transport.js";
import { withQuery } from "./http/url.js";
import { JSON_TYPE, checkSubject } from "./operation.js";
import type { CallOptions } from "./base/async.js";
import { GUARANTEES } from "./proven/choice.js";
import { verifyListed } from "./proven/listvalues.js";
import { provePage } from "./proven/pageinclusion.js";
import type { Using } from "./proven/prover.js";
import { checkOrder } from "./reader.js";
import type { Subject } from "./subjects.js";
import { envelopeOf, isSubjectId } from "./verify/envelope.js";

export interface SubjectSearchOptions extends CallOptions {
  /**
   * Makes the search skip the segments from before feature level 7, which must be read in full. If
   * there are any, it is called first, with the seq at which the search starts.
   */
  onSkip?: (from: bigint) => void;
}

export interface SubjectRecordsOptions extends SubjectSearchOptions {
  /** The tenant whose subject a name is. The default is that of the access key. */
  tenant?: string;
  keysOnly?: boolean;
}

interface Search extends SubjectRecordsOptions {
  /** Lets the server omit the keys without a plaintext version. */
  plaintextKeys?: boolean;
}

/** Lists a subject's records. With a prover, it proves each one, but not that none is omitted. */
export async function* readRecords(
  transport: Transport,
  prover: Using<"transport" | "trust" | "freshness" | "erasures" | "answers"> | undefined,
  subject: Subject,
  options: Search,
): AsyncGenerator<Listed, void> {
  const context = { signal: options.signal };
  const { keysOnly = false } = options;
  const id = typeof subject === "object" && subject ? subject.id : undefined;
  checkArgument(
    id === undefined || isSubjectId(id),
    "the id of a subject must have 32 lower-case hex digits",
  );
  const target = id ? { subject_id: id } : { subject: checkSubject(subject as string) };
  await prover?.trust.load(context);
  for await (const page of listPages(transport, target, options, context)) {
    if (!prover) {
      for (const listed of page) {
        options.signal?.throwIfAborted();
        yield listed;
      }
      continue;
    }
    const rest = () => page.flatMap(({ subject }) => (subject?.erased ? subject.id : []));
    for await (const { listed, record, checkpoint } of provePage(prover, page, context)) {
      options.signal?.throwIfAborted();
      const proven = await verifyListed(prover, listed, record, { keysOnly }, context, rest);
      const [own, name] = [envelopeOf(record)?.subjectId, proven.subject?.name];
      check(
        id ? own === id : own && (!proven.value || toText(name ?? toBytes("")) === subject),
        "an entry is not a value of this subject",
      );
      yield { ...proven, ...GUARANTEES.inclusion, checkpoint };
    }
  }
}

async function* listPages(
  transport: Transport,
  target: { subject?: string; subject_id?: string },
  { tenant, keysOnly = false, plaintextKeys = false, onSkip }: Search,
  context: Context,
): AsyncGenerator<Listed[], void> {
  const body = toBytes(JSON.stringify({ ...target, tenant }));
  let nextSeq = 0n;
  for (let cursor: string | undefined; cursor !== "";) {
    const query = {
      cursor,
      limit: 1000,
      keys_only: keysOnly,
      indexed_only: !!onSkip,
      plaintext_keys: plaintextKeys,
    };
    const path = withQuery("/v1/subjects/records", query);
    const headers = { "content-type": JSON_TYPE };
    const request = { method: "POST" as const, path, headers, body, isCompared: true };
    const reply = await transport.send(request, context, async (exchange) => ({
      page: Fields.parse(await exchange.bytes()),
      headers: exchange.response.headers,
    }));
    const from = parseUint(reply.headers.get("x-scribe-searched-from") ?? "");
    if (from !== undefined) onSkip?.(from);
    const page = reply.page.objects("entries").map(parseListed);
    for (const { record } of page) {
      checkOrder(record.seq >= nextSeq);
      nextSeq = record.seq + 1n;
    }
    yield page;
    const next = reply.page.string("next", "");
    const following = next && (reply.headers.get("x-scribe-position") ?? next);
    checkOrder(following !== cursor);
    cursor = following;
  }
}
