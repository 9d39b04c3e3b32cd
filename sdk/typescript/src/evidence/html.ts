// Only this module imports the templates, so that a bundle that only checks files can omit them.

import { embedDocument, needsExpiryPage } from "./embed.js";
import type { Evidence } from "./evidence.js";
import { EXPIRY_TEMPLATE } from "./expirytemplate.js";
import { PAGE_TEMPLATE } from "./template.js";

/**
 * Returns the HTML form: one page that verifies and shows the evidence without a network. If a value
 * has expired, the coverage has `onlyErased`, or a total is that of `$`, older verifiers accept only
 * the JSON form.
 */
export function evidenceHtml(evidence: Evidence): string {
  return embedDocument(needsExpiryPage(evidence) ? EXPIRY_TEMPLATE : PAGE_TEMPLATE, evidence.json);
}
