// Shows the totals of JSON fields.

import { type Item, WHOLE_VALUE } from "../src/evidence/fields.js";
import { addUp } from "../src/evidence/totals.js";
import { byId, count, element, fill, showName } from "./dom.js";

export function showTotals(items: Item[], paths: string[]): void {
  byId("sums").hidden = paths.length === 0;
  byId("repeats").hidden = new Set(items.map(({ record }) => record.key)).size === items.length;
  fill(
    "totals",
    ...paths.flatMap((path) => [
      element("dt", "", path === WHOLE_VALUE ? "Values" : showName(path)),
      showTotal(items, path),
    ]),
  );
}

function showTotal(items: Item[], path: string): HTMLElement {
  const { sum, added, omitted } = addUp(items, path);
  const grouped = sum.replace(/\d+/, (whole) => BigInt(whole).toLocaleString("en"));
  const causes = [...omitted].map(([cause, n]) => `${n.toLocaleString("en")} ${cause}`).join(", ");
  return element(
    "dd",
    "",
    element("b", "", added > 0 || !causes ? grouped : "No total"),
    ` from ${count(added, "record")}.`,
    causes && element("span", "omitted", ` Not added: ${causes}.`),
  );
}
