import { IndexView } from "./indexview.js";
import { ListView } from "./list.js";
import type { Query } from "./query.js";

/** Shows the list that a query selects. */
export default function Lists({ query }: { query: Query }) {
  return query.view === "index" ? <IndexView query={query} /> : <ListView query={query} />;
}
