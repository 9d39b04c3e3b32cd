import { useRoute } from "../router.js";
import { ErrorState, PageHeader } from "../ui/index.js";
import { LedgerProvider } from "../verify/ledger.js";
import { IndexView } from "./indexview.js";
import { KeyView } from "./key.js";
import { ListView } from "./list.js";
import { type Query, parseQuery } from "./query.js";

export default function Browse() {
  const { params } = useRoute();
  let query: Query;
  try {
    query = parseQuery(params);
  } catch (error) {
    return (
      <>
        <PageHeader title="Browse" />
        <ErrorState title="This link is invalid" error={error} />
      </>
    );
  }
  return (
    <>
      <PageHeader title="Browse" />
      <LedgerProvider>
        {query.key ? (
          <KeyView query={{ ...query, key: query.key }} />
        ) : query.view === "index" ? (
          <IndexView query={query} />
        ) : (
          <ListView query={query} />
        )}
      </LedgerProvider>
    </>
  );
}
