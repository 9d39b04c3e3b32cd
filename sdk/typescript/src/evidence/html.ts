// Only this module imports the template, so that a bundle that only checks files can omit it.

import { embedDocument } from "./embed.js";
import type { Evidence } from "./evidence.js";
import { PAGE_TEMPLATE } from "./template.js";

/**
 * Returns the HTML form: one page that verifies and shows the evidence without a network. A verifier
 * that is older than this package may reject the page as too new, but accepts the JSON form.
 */
export function evidenceHtml(evidence: Evidence): string {
  return embedDocument(PAGE_TEMPLATE, evidence.json);
}
