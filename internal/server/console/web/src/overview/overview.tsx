import { ApiError } from "../api.js";
import {
  type Diagnosis,
  type Metrics,
  type Status,
  isArchive,
  isUp,
  knowsArchiveSize,
} from "../cluster.js";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import {
  Badge,
  ErrorState,
  Loading,
  Notice,
  PageHeader,
  Stats,
  formatCount,
  plural,
  sentence,
} from "../ui/index.js";
import { Activity, useHistory } from "./activity.js";
import { Auditors } from "./auditors.js";
import { Members, Regions } from "./members.js";
import { Problems, Verdict } from "./problems.js";
import { FirstCommands, useIsEmpty } from "./start.js";

const STATUS_MS = 1000;
const STATUS_TIMEOUT_MS = 5000;
const DIAGNOSIS_MS = 5000;

export default function Overview() {
  const { request } = useSession();
  const { value: last, error } = useLoad(
    (signal) => request<Status>("/cluster/status", { signal, timeoutMs: STATUS_TIMEOUT_MS }),
    [],
    STATUS_MS,
  );
  // Without a current status, nothing is shown as if it were current.
  const status = error ? undefined : last;
  const history = useHistory(status);
  const metrics = history.last?.nodes ?? [];
  const isEmpty = useIsEmpty(status);

  // A change of the members' state discards the diagnosis, so that the two never disagree.
  const state = status && [status.leader, ...status.members.map((m) => m.healthy)].join();
  const diagnosis = useLoad(
    async (signal) => status && request<Diagnosis>("/cluster/diagnosis", { signal }),
    [state],
    DIAGNOSIS_MS,
  );
  const findings = diagnosis.error ? undefined : diagnosis.value;

  return (
    <>
      <PageHeader
        title="Overview"
        description={last && describeSource(last)}
        actions={
          <span class="verdict" role="status">
            {error ? (
              <Badge tone="danger" icon="alert">
                No status
              </Badge>
            ) : (
              <Verdict diagnosis={findings} />
            )}
          </span>
        }
      />
      {error ? <Unreachable error={error} last={last} /> : !status && <Loading />}
      {status && (
        <>
          {diagnosis.error !== undefined && (
            <ErrorState title="The cluster was not checked for problems" error={diagnosis.error} />
          )}
          <Problems findings={findings?.findings ?? []} />
          {isEmpty && status.leader !== 0 && <FirstCommands />}
          <Stats stats={statsOf(status, metrics)} />
          {status.members.length > 0 && <Members status={status} metrics={metrics} />}
          {status.members.length > 0 && <Auditors />}
          <Activity samples={history.samples} />
          {status.regions && <Regions regions={status.regions.list} />}
        </>
      )}
    </>
  );
}

function describeSource(status: Status): string {
  if (!status.cluster_id) return "This node has not joined a cluster yet";
  const cluster = status.cluster_id.slice(0, 8);
  if (isArchive(status)) return `A read-only archive of cluster ${cluster}`;
  return `Cluster ${cluster}, as node ${status.node_id} sees it`;
}

function statsOf(status: Status, metrics: Metrics[]) {
  const { members, leader, term } = status;
  const entries = { label: "Entries", value: formatCount(status.tree_size), note: "in the ledger" };
  const archived = {
    label: "Archived",
    ...describeArchive(metrics.find((node) => node.node_id === status.node_id)),
  };
  if (isArchive(status)) return [entries, archived];
  return [
    {
      label: "Members up",
      value: `${members.filter((m) => isUp(m, status)).length} of ${members.length}`,
      note: plural(members.filter((m) => m.voter).length, "voter"),
    },
    {
      label: "Leader",
      value: leader ? `Node ${leader}` : "None",
      note: leader ? `term ${formatCount(term)}` : "writes are rejected",
    },
    entries,
    archived,
  ];
}

function describeArchive(node: Metrics | undefined) {
  if (!node) return { value: "–", note: "" };
  if (!node.tier) return { value: "None", note: "no object store is configured" };

  const { tier } = node;
  const warning = tier.problem ? "the cold tier has a problem" : "";
  if (!knowsArchiveSize(tier)) return { value: "Not known yet", note: warning };
  const note = warning ? `entries; ${warning}` : "entries in the cold tier";
  return { value: formatCount(tier.published), note };
}

/** Explains a failed poll, and links to the consoles of the other members. */
function Unreachable({ error, last }: { error: unknown; last?: Status }) {
  if (!(error instanceof ApiError && error.status === 0)) {
    return <ErrorState title="This node does not report its status" error={error} />;
  }
  const others = last?.members.filter((m) => m.node_id !== last.node_id && m.http_addr) ?? [];
  return (
    <Notice tone="danger" title="The node that serves this console is unreachable">
      <p>
        {sentence(error.message)} Check the network, or run <code>scribe doctor</code> on its
        machine. The console keeps trying.
      </p>
      {others.length > 0 && (
        <div class="row">
          {others.map((m) => (
            <a key={m.node_id} class="button" href={`${location.protocol}//${m.http_addr}/ui`}>
              Open node {m.node_id}
            </a>
          ))}
        </div>
      )}
    </Notice>
  );
}
