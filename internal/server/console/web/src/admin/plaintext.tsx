import { useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { type Session, useSession } from "../session.js";
import { Command, ErrorState, Notice, plural } from "../ui/index.js";
import type { Target } from "./subjectapi.js";
import { Progress, type Version, Versions, escapeKey, readPages } from "./versions.js";

/** As many as `scribe erase` names. Each can take a request. */
const MAX_EXAMPLES = 10;

interface Report {
  count: number;
  examples: Version[];
  /** The IDs of the subjects whose keys have the versions. */
  subjectIds: Set<string>;
}

/** Names the versions of the subjects' keys that were written without a subject. */
export function Plaintext({ targets }: { targets: Target[] }) {
  const [isCancelled, setIsCancelled] = useState(false);
  if (isCancelled) {
    return <Incomplete cause="the search was cancelled" retry={() => setIsCancelled(false)} />;
  }
  return <Search targets={targets} onCancel={() => setIsCancelled(true)} />;
}

function Incomplete({ cause, retry }: { cause: unknown; retry(): void }) {
  return <ErrorState title="Versions in plaintext may remain" error={cause} retry={retry} />;
}

function Search({ targets, onCancel }: { targets: Target[]; onCancel(): void }) {
  const session = useSession();
  const [soFar, setSoFar] = useState(0);
  const { value, error, reload } = useLoad(
    (signal) => findPlaintext(session, targets, signal, setSoFar),
    [],
  );
  if (error) return <Incomplete cause={error} retry={reload} />;
  if (!value) {
    const label = `Searching for plaintext: ${plural(soFar, "version")} so far`;
    return <Progress label={label} onCancel={onCancel} />;
  }

  const { count, examples, subjectIds } = value;
  if (count === 0) return <p>The server finds no version in plaintext under the subject's keys.</p>;
  return (
    <>
      <Notice tone="warning" title={`Still readable: ${plural(count, "version")} in plaintext`}>
        <p>
          These versions of the subject's keys were written without a subject, so nothing can remove
          them.{count > examples.length && " The command below lists them all."}
        </p>
      </Notice>
      <Versions label="Versions in plaintext" rows={examples} />
      {count > examples.length &&
        [...subjectIds].map((id) => (
          <Command key={id} text={`scribe subject plaintext --id ${id}`} />
        ))}
    </>
  );
}

/** Takes the node's count for each page of keys, and reads histories only for the examples. */
async function findPlaintext(
  session: Session,
  targets: Target[],
  signal: AbortSignal,
  onCount: (count: number) => void,
): Promise<Report> {
  const report: Report = { count: 0, examples: [], subjectIds: new Set() };
  const params = { keys_only: "1", plaintext_keys: "1" };
  for (const body of targets) {
    const seen = new Set<string>();
    const options = { method: "POST", body, signal } as const;
    for await (const page of readPages(session, "/v1/subjects/records", params, options)) {
      // The node omits its count if a key has too many versions. That key can also be repeated.
      const stated = page.headers.get("x-scribe-plaintext-versions");
      let found = 0;
      for (const record of page.entries) {
        const key = escapeKey(record);
        if (record.subject_id) report.subjectIds.add(record.subject_id);
        const needsHistory = stated === null || report.examples.length < MAX_EXAMPLES;
        if (!needsHistory || seen.has(key)) continue;

        seen.add(key);
        const versions = await readPlaintext(session, key, signal);
        found += versions.length;
        report.examples.push(...versions.slice(0, MAX_EXAMPLES - report.examples.length));
      }
      report.count += Math.max(found, Number(stated));
      onCount(report.count);
    }
  }
  return report;
}

/** Returns the puts without a subject in the history of an escaped key. */
async function readPlaintext(session: Session, key: string, signal: AbortSignal) {
  const versions: Version[] = [];
  for await (const { entries } of readPages(session, `/v1/history/${key}`, {}, { signal })) {
    versions.push(...entries.filter((entry) => entry.op === "put" && !entry.subject_id));
  }
  return versions;
}
