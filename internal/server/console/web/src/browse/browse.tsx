import type { ComponentType } from "preact";
import { useRoute } from "../router.js";
import { ErrorState, PageHeader } from "../ui/index.js";
import { LedgerProvider } from "../verify/ledger.js";
import { type KeyQuery, type Query, parseQuery } from "./query.js";

interface Props {
  Lists: ComponentType<{ query: Query }>;
  KeyView: ComponentType<{ query: KeyQuery }>;
}

/** Parses the link, and keeps the clients and their caches while the user changes views. */
export default function BrowseFrame({ Lists, KeyView }: Props) {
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
        {query.key ? <KeyView query={{ ...query, key: query.key }} /> : <Lists query={query} />}
      </LedgerProvider>
    </>
  );
}
