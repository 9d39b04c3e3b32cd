import { toText } from "../src/base/bytes.js";
import { fingerprintOf, verifyEvidence } from "../src/verify/evidence.js";

const [title, body] = document.querySelectorAll("h1, pre");
verifyEvidence(document.getElementById("evidence")?.textContent ?? "").then(
  ({ namedKey, rows }) => {
    title.textContent = `Verified under the key ${fingerprintOf(namedKey)}`;
    body.textContent = rows.map(({ record }) => `${record.seq} ${toText(record.key)}`).join("\n");
  },
  (error: unknown) => (title.textContent = String(error)),
);
