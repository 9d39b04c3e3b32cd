// The functions of the SDK that check an evidence file or its page. Import them only from here:
// build.js keeps them out of the SDK's chunk.

export { checkEvidence, evidenceKey } from "scribe-ledger";
