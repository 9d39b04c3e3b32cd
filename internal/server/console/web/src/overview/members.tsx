import { type Member, type Metrics, type Region, type Status, isUp } from "../cluster.js";
import {
  Badge,
  Bytes,
  Card,
  Table,
  UserText,
  capitalize,
  formatCount,
  formatDuration,
  plural,
} from "../ui/index.js";

export function Members({ status, metrics }: { status: Status; metrics: Metrics[] }) {
  const { members, leader } = status;
  const metricsOf = (m: Member) =>
    isUp(m, status) ? metrics.find((node) => node.node_id === m.node_id) : undefined;
  return (
    <Card title="Members">
      <Table
        label="Members"
        rows={members}
        rowKey={(m) => m.node_id}
        columns={[
          { title: "Node", cell: (m) => <strong class="nowrap">Node {m.node_id}</strong> },
          { title: "State", cell: (m) => <State member={m} status={status} /> },
          {
            title: "Role",
            cell: (m) =>
              m.node_id === leader ? <Badge tone="info">Leader</Badge> : capitalize(m.role),
          },
          members.some((m) => m.region) && {
            title: "Region",
            optional: true,
            cell: (m) => <UserText text={m.region ?? "–"} />,
          },
          { title: "Address", optional: true, cell: (m) => <code>{m.http_addr}</code> },
          { title: "Version", optional: true, cell: (m) => m.version ?? "–" },
          {
            title: "Uptime",
            kind: "number",
            optional: true,
            cell: (m) => {
              const node = metricsOf(m);
              return node ? formatDuration(Math.ceil(node.uptime_seconds)) : "–";
            },
          },
          {
            title: "Disk free",
            kind: "number",
            optional: true,
            cell: (m) => {
              const disk = metricsOf(m)?.disk;
              return disk ? <Bytes value={disk.free_bytes} /> : "–";
            },
          },
          {
            title: "Lag",
            kind: "number",
            cell: (m) =>
              leader ? (
                <span title="Log entries behind the leader">{formatCount(m.lag)}</span>
              ) : (
                "–"
              ),
          },
        ]}
      />
    </Card>
  );
}

function State({ member, status }: { member: Member; status: Status }) {
  if (member.liveness === "silent") {
    const silence =
      member.silent_seconds && `for ${formatDuration(Math.ceil(member.silent_seconds))}`;
    return (
      <>
        <Badge tone="danger">Down</Badge> <span class="muted small nowrap">{silence || ""}</span>
      </>
    );
  }
  if (!status.leader) return <Badge>{isUp(member, status) ? "Up" : "Unknown"}</Badge>;
  return member.healthy ? (
    <Badge tone="ok">Healthy</Badge>
  ) : (
    <Badge tone="warning">Unhealthy</Badge>
  );
}

export function Regions({ regions }: { regions: Region[] }) {
  return (
    <Card title="Regions">
      <Table
        label="Regions"
        rows={regions}
        rowKey={(r) => r.name}
        columns={[
          {
            title: "Region",
            cell: (r) => (
              <>
                <strong>
                  <UserText text={r.name || "No region"} />
                </strong>{" "}
                {r.leads && <Badge tone="info">Leader</Badge>}
              </>
            ),
          },
          { title: "Up", kind: "number", cell: (r) => `${r.heard} of ${r.members}` },
          { title: "Voters", kind: "number", optional: true, cell: (r) => r.voters },
          {
            title: "Round trip",
            kind: "number",
            optional: true,
            cell: ({ link }) =>
              link?.round_trip_seconds ? formatDuration(link.round_trip_seconds) : "–",
          },
          {
            title: "Backlog",
            kind: "number",
            optional: true,
            cell: ({ lag }) => (lag ? plural(lag.entries, "entry", "entries") : "–"),
          },
          {
            title: "Lag",
            kind: "number",
            cell: ({ lag }) =>
              lag ? (lag.at_least ? "≥ " : "") + formatDuration(lag.seconds) : "–",
          },
        ]}
      />
    </Card>
  );
}
