import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type Status, isUp } from "../cluster.js";
import { useSession } from "../session.js";
import {
  Button,
  Card,
  Checkbox,
  ConfirmDialog,
  Field,
  Icon,
  formatBytes,
  formatCount,
  plural,
} from "../ui/index.js";

interface Tiered {
  uploaded: string[];
  uploaded_bytes: number;
  evicted: string[];
  published: number;
}

export function Maintenance({ status }: { status: Status }) {
  const { request } = useSession();
  const [evicts, setEvicts] = useState(false);
  const [chosen, choose] = useState<number>();
  const successors = status.members.filter(
    (m) => m.voter && m.node_id !== status.leader && isUp(m, status),
  );
  const successor = successors.find((m) => m.node_id === chosen);

  async function seal(): Promise<string> {
    const result = await request<{ sealed_through?: number }>("/v1/admin/seal", { method: "POST" });
    const seq = result.sealed_through;
    return seq === undefined
      ? "There was nothing to seal."
      : `Sealed through seq ${formatCount(seq)}.`;
  }

  async function tier(): Promise<string> {
    const result = await request<Tiered>(`/v1/admin/tier${evicts ? "?evict=1" : ""}`, {
      method: "POST",
    });
    const uploaded = `${plural(result.uploaded.length, "segment")} (${formatBytes(result.uploaded_bytes)})`;
    const evicted = evicts ? `, and removed ${plural(result.evicted.length, "local file")}` : "";
    return `Uploaded ${uploaded}${evicted}. The archive has ${plural(result.published, "entry", "entries")}.`;
  }

  async function transfer(): Promise<string> {
    const body = { node_id: successor?.node_id };
    const { leader } = await request<{ leader: number }>("/cluster/transfer", {
      method: "POST",
      body,
    });
    return `Node ${leader} is now the leader.`;
  }

  return (
    <Card title="Maintenance">
      <ul class="tasks">
        <Task
          name="Seal"
          summary="Write all committed entries to segments."
          question="Seal the ledger now?"
          run={seal}
        >
          <p>
            Every entry that is committed now goes into a segment. Reads and writes continue
            meanwhile.
          </p>
        </Task>
        <Task
          name="Tier"
          summary="Upload segments to the object store, and publish the archive."
          question="Upload all segments now?"
          run={tier}
        >
          <p>
            The leader uploads every segment that is not yet in the object store, whatever its age.
            Entries that are not sealed are not included.
          </p>
          <Checkbox
            label={`Then remove the local copies from node ${status.node_id}`}
            checked={evicts}
            onChange={setEvicts}
          />
        </Task>
        <Task
          name="Transfer leadership"
          summary={describeLeadership(status.leader, successors.length)}
          question="Transfer leadership?"
          run={transfer}
          disabled={!status.leader || successors.length === 0}
        >
          <p>Writes pause briefly while node {status.leader} hands over.</p>
          <Field label="New leader">
            <select
              required
              value={successor?.node_id ?? ""}
              onChange={(e) => choose(Number(e.currentTarget.value))}
            >
              <option value="">Choose a voter</option>
              {successors.map((m) => (
                <option key={m.node_id} value={m.node_id}>
                  Node {m.node_id} ({m.region ?? m.http_addr})
                </option>
              ))}
            </select>
          </Field>
        </Task>
      </ul>
    </Card>
  );
}

function describeLeadership(leader: number, successors: number): string {
  if (!leader) return "There is no leader.";
  if (successors === 0) return `Node ${leader} leads, and no other voter is up.`;
  return `Node ${leader} leads. Hand over to another voter, for example before a restart.`;
}

interface TaskProps {
  name: string;
  summary: string;
  question: string;
  disabled?: boolean;
  /** Returns a description of the result. */
  run(): Promise<string>;
  /** The contents of the dialog. */
  children: ComponentChildren;
}

function Task({ name, summary, question, disabled, run, children }: TaskProps) {
  const [isAsking, setIsAsking] = useState(false);
  const [result, setResult] = useState("");
  function ask(): void {
    setResult("");
    setIsAsking(true);
  }
  return (
    <li>
      <div>
        <h3>{name}</h3>
        <p class="muted small">{summary}</p>
        <p class="result" role="status">
          {result && <Icon name="ok" />}
          {result}
        </p>
      </div>
      <Button onClick={ask} disabled={disabled}>
        {name}…
      </Button>
      {isAsking && (
        <ConfirmDialog
          title={question}
          action={name}
          onConfirm={() => run().then(setResult)}
          onClose={() => setIsAsking(false)}
        >
          {children}
        </ConfirmDialog>
      )}
    </li>
  );
}
