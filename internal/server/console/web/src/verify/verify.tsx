import { useContext, useLayoutEffect, useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useRoute } from "../router.js";
import { SessionContext } from "../session.js";
import { PageHeader } from "../ui/index.js";
import { DropZone } from "./dropzone.js";
import { EntryProof } from "./entry.js";
import { LedgerProvider } from "./ledger.js";
import { ensurePin } from "./pin.js";
import { PinnedKey } from "./pinned.js";

/** The Verify page. Without a session, it still shows the pinned key and checks files. */
export default function Verify() {
  const session = useContext(SessionContext);
  const { params } = useRoute();
  const [changes, setChanges] = useState(0);
  // A check can advance the remembered checkpoint, or follow a key rotation.
  const [, setChecks] = useState(0);
  const pin = useLoad(ensurePin, [changes]);
  const [file, setFile] = useState<File>();
  useLayoutEffect(() => setFile(undefined), [String(params)]);
  const hasEntry = params.has("key") || params.has("key_b64");
  // The verdict on an entry could be mistaken for the verdict on the file.
  const proof = !file && session?.may("inspect") && pin.value && (
    <LedgerProvider key="proof">
      <EntryProof onChecked={() => setChecks((n) => n + 1)} />
    </LedgerProvider>
  );
  return (
    <>
      <PageHeader
        title="Verify"
        description="This browser checks proofs itself, against a key that it has pinned."
      />
      {[
        hasEntry && proof,
        <PinnedKey key="pin" pin={pin} onChange={() => setChanges((n) => n + 1)} />,
        <DropZone key="files" pin={pin.value} file={file} setFile={setFile} />,
        !hasEntry && proof,
      ]}
    </>
  );
}
