import { Badge, Notice, Time } from "../ui/index.js";
import { type Description, type Status, isPending } from "./subjectapi.js";

export function State({ status }: { status: Status }) {
  const { erased_through: erased, hold, expired } = status;
  const isComplete = erased > 0 && !isPending(status);
  const isErased = expired ? status.was_erased : isComplete;
  return (
    <span class="row">
      {erased === 0 && !hold && <Badge>Not erased</Badge>}
      {isPending(status) && (
        <Badge tone="warning">{expired ? "Expiry" : "Erasure"} in progress</Badge>
      )}
      {isErased && <Badge tone="danger">Erased</Badge>}
      {expired && isComplete && <Badge>Older values expired</Badge>}
      {hold && <Badge tone="info">Legal hold</Badge>}
    </span>
  );
}

/** Says what a subject's last erasure or expiry has not reached, or not finished. */
export function ErasureNotices({ subject }: { subject: Description }) {
  const { expired, destroy_at: destroyAt } = subject;
  return (
    <>
      {isPending(subject) && (
        <Notice tone="info">
          {expired ? "The older values have expired." : "The values are erased."} Their keys will be
          destroyed{" "}
          {destroyAt ? (
            <>
              at <Time value={destroyAt} />
            </>
          ) : (
            "when the key store allows it"
          )}
          .
        </Notice>
      )}
      {subject.live_keys > 0 && subject.erased_through > 0 && (
        <Notice tone="info">
          {expired
            ? "Only older values have expired. The newer ones are readable."
            : "Values that were written after the last erasure are readable."}
        </Notice>
      )}
    </>
  );
}
