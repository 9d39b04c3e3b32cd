import { type Status, isArchive } from "../cluster.js";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Card, EmptyState, ErrorState, Loading, PageHeader, useChanges } from "../ui/index.js";
import { Books } from "./books.js";
import { Indexes } from "./indexes.js";
import { AccessKeys } from "./keys.js";
import { Maintenance } from "./maintenance.js";
import { Subjects } from "./subjects.js";

const POLL_MS = 2000;

export default function Admin() {
  const { may } = useSession();
  return (
    <>
      <PageHeader title="Admin" description="Every action asks before it changes anything" />
      {may("operate") ? <Sections /> : <AccessKeys />}
    </>
  );
}

/** The sections for roles that can read the node's status, which a provisioner cannot. */
function Sections() {
  const { request, may } = useSession();
  const {
    value: status,
    error,
    reload,
  } = useLoad((signal) => request<Status>("/cluster/status", { signal }), [], POLL_MS);
  useChanges(reload);
  return (
    <>
      {error ? (
        <ErrorState title="This node does not report its status" error={error} />
      ) : (
        !status && <Loading />
      )}
      {status &&
        (isArchive(status) ? (
          <>
            <Card>
              <EmptyState icon="lock" title="This node serves a read-only archive">
                <p>Manage access keys and storage on a member of the cluster.</p>
              </EmptyState>
            </Card>
            <Books />
          </>
        ) : (
          <>
            {may("administer") && <AccessKeys />}
            {may("administer") && <Indexes />}
            {may("administer") && <Subjects />}
            <Books />
            <Maintenance status={status} />
          </>
        ))}
    </>
  );
}
