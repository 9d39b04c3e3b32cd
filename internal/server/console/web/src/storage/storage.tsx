import { useState } from "preact/hooks";
import { type Metrics, type Tier, knowsArchiveSize } from "../cluster.js";
import { useLoad } from "../load.js";
import { href } from "../router.js";
import { useSession } from "../session.js";
import {
  Badge,
  Button,
  Bytes,
  Card,
  EmptyState,
  ErrorState,
  Facts,
  Loading,
  PageHeader,
  Stats,
  Table,
  UserText,
  formatBytes,
  formatCount,
  plural,
  sentence,
  usePaging,
} from "../ui/index.js";
import { SegmentMap, describeBlock } from "./map.js";
import { type Block, type Segment, TIERS, totalBytes } from "./segments.js";

const POLL_MS = 10_000;

export default function Storage() {
  const { request, may } = useSession();
  const [selected, select] = useState<Block>();
  const { value, error, reload } = useLoad(
    async (signal) => {
      const [{ segments }, metrics] = await Promise.all([
        request<{ segments: Segment[] }>("/v1/segments", { signal }),
        may("operate") ? request<Metrics>("/metrics", { signal }) : undefined,
      ]);
      return { segments, metrics };
    },
    [],
    POLL_MS,
  );
  const { segments = [], metrics } = value ?? {};

  return (
    <>
      <PageHeader
        title="Storage"
        description="Sealed entries are in immutable segments, on this node's disk or in the cold tier"
      />
      {error ? (
        <ErrorState title="The segments were not loaded" error={error} retry={reload} />
      ) : (
        !value && <Loading />
      )}
      {value && segments.length === 0 && (
        <Card>
          <EmptyState icon="layers" title="No segments yet">
            <p>
              New entries are durable in the log, and the cluster seals them into segments
              automatically.
            </p>
            {may("operate") && <a href={href("admin")}>Seal now on the Admin page</a>}
          </EmptyState>
        </Card>
      )}
      {segments.length > 0 && (
        <>
          <Stats stats={statsOf(segments)} />
          <SegmentMap
            segments={segments}
            size={metrics?.tree_size}
            selected={selected}
            onSelect={select}
          />
          <SegmentList
            key={selected?.first}
            segments={segments}
            selected={selected}
            showAll={() => select(undefined)}
          />
        </>
      )}
      {metrics && !error && <ColdTier tier={metrics.tier} />}
    </>
  );
}

function statsOf(segments: Segment[]) {
  const share = (label: string, list: Segment[]) => ({
    label,
    value: formatBytes(totalBytes(list)),
    note: plural(list.length, "segment"),
  });
  const entries = segments.reduce((sum, segment) => sum + segment.entries, 0);
  return [
    share("Total", segments),
    share(
      "On this node",
      segments.filter(({ tier }) => tier !== "cold"),
    ),
    share(
      "In the cold tier",
      segments.filter(({ tier }) => tier !== "local"),
    ),
    {
      label: "Sealed entries",
      value: formatCount(entries),
      note: `${formatBytes(totalBytes(segments) / entries)} each on average`,
    },
  ];
}

function SegmentList(props: { segments: Segment[]; selected?: Block; showAll(): void }) {
  const { segments, selected, showAll } = props;
  const isListed = (s: Segment) =>
    !selected || (s.last_seq >= selected.first && s.first_seq <= selected.last);
  const listed = segments.filter(isListed);
  const { rows, controls } = usePaging(listed.toReversed());
  const showsKeys = useSession().may("inspect_all");
  return (
    <Card
      title="Segments"
      description={selected ? describeBlock({ ...selected, segments: listed }) : "Newest first"}
      actions={selected && <Button onClick={showAll}>Show all</Button>}
    >
      <Table
        label="Segments"
        rows={rows}
        rowKey={(s) => s.id}
        columns={[
          {
            title: "Seq",
            cell: (s) => (
              <span title={s.id}>
                {formatCount(s.first_seq)} to {formatCount(s.last_seq)}
              </span>
            ),
          },
          {
            title: "Place",
            cell: (s) => (
              <span class="nowrap">
                <span class={`swatch tier-${s.tier}`} />
                {TIERS[s.tier]}
              </span>
            ),
          },
          showsKeys && {
            title: "First key",
            optional: true,
            cell: (s) => <Key text={s.min_key} base64={s.min_key_b64} />,
          },
          showsKeys && {
            title: "Last key",
            optional: true,
            cell: (s) => <Key text={s.max_key} base64={s.max_key_b64} />,
          },
          {
            title: "Merkle root",
            optional: true,
            cell: (s) => <code title={s.merkle_root}>{s.merkle_root.slice(0, 12)}</code>,
          },
          { title: "Entries", kind: "number", optional: true, cell: (s) => formatCount(s.entries) },
          { title: "Size", kind: "number", cell: (s) => <Bytes value={s.bytes} /> },
        ]}
      />
      {controls}
    </Card>
  );
}

function Key({ text, base64 }: { text?: string; base64?: string }) {
  const key = base64 ? Uint8Array.from(atob(base64), (c) => c.charCodeAt(0)) : (text ?? "–");
  return (
    <code class="segment-key">
      <UserText text={key} />
    </code>
  );
}

function ColdTier({ tier }: { tier?: Tier }) {
  if (!tier) {
    return (
      <Card title="Cold tier" actions={<Badge>Not configured</Badge>}>
        <p>
          All segments stay on the members' disks. To keep them in an object store, set{" "}
          <code>tier.dir</code> or <code>tier.s3</code> on every member.
        </p>
      </Card>
    );
  }
  return (
    <Card title="Cold tier" actions={<TierState tier={tier} />}>
      {tier.problem && (
        <p>
          <UserText text={sentence(tier.problem)} />
        </p>
      )}
      <Facts
        facts={{
          "Object store": (
            <code>
              <UserText text={tier.store} />
            </code>
          ),
          "Waiting for upload": `${plural(tier.waiting, "segment")}, ${formatBytes(tier.waiting_bytes)}`,
          "Published archive": knowsArchiveSize(tier)
            ? plural(tier.published, "entry", "entries")
            : "Not known yet",
        }}
      />
    </Card>
  );
}

function TierState({ tier }: { tier: Tier }) {
  if (tier.problem)
    return <Badge tone="warning">{tier.usable ? "Has a problem" : "Unavailable"}</Badge>;
  if (!tier.usable) return <Badge>Not checked yet</Badge>;
  // Only the leader uploads, so another member does not learn why segments wait.
  if (tier.waiting > 0) return <Badge tone="info">Uploads pending</Badge>;
  return <Badge tone="ok">No known problem</Badge>;
}
