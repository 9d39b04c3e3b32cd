import { useSession } from "../session.js";
import { Badge } from "../ui/index.js";
import { useSignedAnswers } from "../verify/ledger.js";
import { Verdict } from "../verify/verdict.js";
import { decodeText } from "./formats.js";
import type { Page } from "./listing.js";
import { type Query, countFilters, isPast, linkTo } from "./query.js";

/** Says what is proven about a page of a list, and what is not. */
export function Coverage({ query, page }: { query: Query; page: Page }) {
  const { proven, rows, skipsFolders } = page;
  const { prefixes } = useSession().identity;
  const isSigned = useSignedAnswers();
  const isRestricted = prefixes?.every((own) => !decodeText(query.prefix)?.startsWith(own));
  const keys = rows.filter((row) => !row.folder);
  const hasUnproven = keys.some((row) => !row.proven);
  return (
    <p class="coverage">
      {skipsFolders && keys.length === 0 ? (
        <Badge icon="folder">Folders only</Badge>
      ) : (
        <Verdict
          isSigned={isSigned}
          isPartial={skipsFolders || hasUnproven}
          proven={rows.length > 0 || proven === "current" ? proven : undefined}
        />
      )}{" "}
      {describe(query, page)} {isRestricted && "This covers only the prefixes of your access key."}{" "}
      {proven && hasUnproven && "Rows with a warning sign are not verified."}{" "}
      {proven &&
        keys.some((row) => row.keyMissing) &&
        "That a subject key is missing is only the node's claim."}{" "}
      {skipsFolders && <a href={linkTo({ ...query, provesFolders: true })}>Prove that too</a>}
    </p>
  );
}

function describe(query: Query, { proven, rows, skipsFolders }: Page): string {
  const newest = `Each key is at its newest version${isPast(query) ? " of that moment" : ""}`;
  if (!proven) return "Nothing on this page is proven.";
  if (skipsFolders) {
    const keys = rows.some((row) => !row.folder)
      ? newest
      : "Keys are verified when you open a folder";
    return `${keys}. Not yet proven: that the folders exist, and that nothing is omitted.`;
  }
  if (proven === "current") return `${newest}, and no key is omitted.`;
  if (rows.length === 0) return "Not proven: that nothing matches.";
  if (query.view === "changes") {
    return "Each row is in the ledger. Not proven: that the node listed exactly the matching changes.";
  }
  const cause =
    countFilters(query) > 0
      ? "the node applied the filters"
      : "the node gives no proof of the whole range";
  return `Each row is in the ledger. Not proven, because ${cause}: that it is the newest version, and that the list has exactly the matching keys.`;
}
