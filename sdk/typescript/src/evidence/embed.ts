import { toBytes } from "../base/bytes.js";
import { checkArgument } from "../errors.js";
import { MAX_EVIDENCE_BYTES } from "../verify/document.js";

export const OPEN = '<script type="application/json" id="evidence">';
const ESCAPE = "\\u003c";

/** Returns the page for a document. The console loads the template on demand. */
export function embedDocument(template: string, json: string): string {
  const bytes = toBytes(json);
  let size = template.length + bytes.length;
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === 0x3c) size += ESCAPE.length - 1;
  checkArgument(
    size <= MAX_EVIDENCE_BYTES,
    "the page would be larger than 256 MiB; use the JSON form",
  );
  const at = template.indexOf(OPEN) + OPEN.length;
  const escaped = json.trim().replaceAll("<", ESCAPE);
  return template.slice(0, at) + escaped + template.slice(at);
}
