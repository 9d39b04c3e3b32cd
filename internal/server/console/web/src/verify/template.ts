// The functions of the SDK that need the template of the evidence page. Import them only from here:
// build.js keeps them out of the SDK's chunk.

export { checkEvidence, evidenceKey } from "scribe-ledger";
