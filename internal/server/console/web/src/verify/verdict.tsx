// Says what was proven, and what has failed.

import {
  ForkError,
  type Guarantee,
  InconclusiveError,
  TrustStoreError,
  UnavailableError,
  VerificationError,
} from "scribe-ledger";
import { href } from "../router.js";
import { Badge, Button, ErrorState, Notice, UserText, sentence } from "../ui/index.js";

interface VerdictProps {
  proven?: Guarantee;
  /** Indicates that `current` rests on a member's signature. */
  isSigned?: boolean;
  /** Indicates that `proven` does not cover the whole result. */
  isPartial?: boolean;
}

/** Shows the one status of a result, which claims no more than is true of all its parts. */
export function Verdict({ proven, isSigned, isPartial }: VerdictProps) {
  if (!proven) {
    return (
      <Badge tone="warning" icon="alert">
        Not verified
      </Badge>
    );
  }
  if (isPartial) {
    return (
      <>
        <Badge tone="info" icon="shield">
          Partly verified
        </Badge>
        {isSigned &&
          proven === "current" &&
          " Beyond the rows themselves, this rests on a member's signature."}
      </>
    );
  }
  return (
    <Badge tone={proven === "current" ? "ok" : "info"} icon="shield">
      {proven === "current"
        ? `Verified: current, completeness ${isSigned ? "signed" : "proven"}`
        : "Verified: included"}
    </Badge>
  );
}

/** Shows why a read failed. A failed check gets a stronger message than an outage. */
export function Failure(props: { title: string; error: unknown; retry?: () => void }) {
  const { error, retry } = props;
  if (error instanceof InconclusiveError) {
    return (
      <Notice tone="warning" title="The response cannot be verified">
        <p>
          <UserText text={describeFailure(error)} />
        </p>
        <Remedies retry={retry} />
      </Notice>
    );
  }
  if (error instanceof UnavailableError && error.cause instanceof TypeError) {
    // The SDK would suspect CORS, which does not apply to the node's own console.
    return <ErrorState {...props} error={`the node at ${location.host} did not respond`} />;
  }
  if (!(error instanceof VerificationError || error instanceof TrustStoreError)) {
    return <ErrorState {...props} />;
  }
  const isRewritten = error instanceof ForkError;
  return (
    <Notice tone="danger" title={isRewritten ? "The history has changed" : "Verification failed"}>
      <p>
        <UserText text={describeFailure(error)} />
      </p>
      <p>
        The response is not shown.{" "}
        {isRewritten
          ? "The ledger has lost or replaced entries that this browser has already verified."
          : "Either the node or the network is sending false data, or this is another ledger than the pinned one."}
      </p>
      <Remedies retry={retry} />
    </Notice>
  );
}

function Remedies({ retry }: { retry?: () => void }) {
  return (
    <div class="row">
      {retry && <Button onClick={retry}>Try again</Button>}
      <a href={href("verify")}>Review the pinned key</a>
    </div>
  );
}

export function describeFailure(error: Error): string {
  return sentence(error.message.replaceAll("verification failed: ", ""));
}

/** Shows a fingerprint in groups, as the `scribe` command and evidence files do. */
export function Fingerprint({ digits }: { digits: string }) {
  return <code class="fingerprint">{digits.match(/.{8}/g)?.join(" ")}</code>;
}
