import { useContext, useLayoutEffect, useState } from "preact/hooks";
import { useRoute } from "../router.js";
import { SessionContext } from "../session.js";
import { PageHeader } from "../ui/index.js";
import { DropZone } from "./dropzone.js";
import { EntryProof } from "./entry.js";
import { LedgerProvider } from "./ledger.js";
import { usePin } from "./pin.js";
import { PinnedKey } from "./pinned.js";

/** The Verify page. Without a session, it still shows the pinned key and checks files. */
export default function Verify() {
  const session = useContext(SessionContext);
  const { params } = useRoute();
  // A check can advance the remembered checkpoint, or follow a key rotation.
  const [checks, setChecks] = useState(0);
  const pin = usePin();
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
        <PinnedKey key="pin" pin={pin} checks={checks} />,
        <DropZone key="files" pin={pin.value} file={file} setFile={setFile} />,
        !hasEntry && proof,
      ]}
    </>
  );
}
