import { useState } from "preact/hooks";
import { saveFile } from "../browse/save.js";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Button, ErrorState, Notice, plural } from "../ui/index.js";
import { Plaintext } from "./plaintext.js";
import type { Target } from "./subjectapi.js";
import { Progress, type Version, Versions, readPages } from "./versions.js";

const SHOWN_ROWS = 20;

interface Props {
  target: Target;
  /** Also names the versions of the records' keys that no erasure would affect. */
  showsPlaintext: boolean;
}

/** Lists a person's records for an access request. */
export function Records(props: Props) {
  // Each click starts a new list. Zero stands for none.
  const [run, setRun] = useState(0);
  return (
    <div class="stack">
      <div class="row">
        <Button icon="search" onClick={() => setRun(run + 1)}>
          List the records
        </Button>
      </div>
      {run > 0 && <RecordList key={run} {...props} onCancel={() => setRun(0)} />}
    </div>
  );
}

function RecordList({ target, showsPlaintext, onCancel }: Props & { onCancel(): void }) {
  const session = useSession();
  const [count, setCount] = useState(0);
  const { value: records, error } = useLoad(async (signal) => {
    const found: Version[] = [];
    const options = { method: "POST", body: target, signal } as const;
    for await (const { entries } of readPages(session, "/v1/subjects/records", {}, options)) {
      found.push(...entries);
      setCount(found.length);
    }
    return found;
  }, []);
  if (error) return <ErrorState title="The records were not listed" error={error} />;
  if (!records) return <Progress label={`${plural(count, "record")} so far`} onCancel={onCancel} />;

  const download = () =>
    saveFile(
      "records.ndjson",
      records.map((record) => JSON.stringify(record) + "\n"),
    );
  return (
    <>
      <Notice tone="info">
        The server lists {plural(records.length, "record")}. This list is not proven.
      </Notice>
      <Versions label="The first records" rows={records.slice(0, SHOWN_ROWS)} />
      {records.length > 0 && (
        <div class="row">
          <Button icon="download" onClick={download}>
            Download the records
          </Button>
        </div>
      )}
      {showsPlaintext && <Plaintext targets={[target]} />}
    </>
  );
}
