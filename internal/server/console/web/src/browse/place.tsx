// Shows where and when in the ledger the user is.

import { useEffect, useRef, useState } from "preact/hooks";
import { Notice, UserText } from "../ui/index.js";
import { useLedger, useRead } from "../verify/ledger.js";
import { pathTo } from "./keys.js";
import { type Query, type View, isPast, linkTo, linkToList } from "./query.js";

const MAX_CRUMBS = 12;

const VIEWS: [View, string][] = [
  ["keys", "Keys"],
  ["changes", "Changes"],
  ["live", "Live"],
  ["index", "Indexes"],
];

export function ViewTabs({ query }: { query: Query }) {
  const { mayReadValues } = useLedger();
  return (
    <nav class="view-tabs" aria-label="Views">
      {VIEWS.filter(([view]) => view !== "index" || mayReadValues).map(([view, title]) => (
        <a href={linkToList(query, { view })} aria-current={view === query.view && "page"}>
          {title}
        </a>
      ))}
    </nav>
  );
}

/** Links to each folder above the open key or prefix. */
export function Breadcrumbs({ query }: { query: Query }) {
  const place = query.key ?? query.prefix;
  const path = pathTo(place).slice(-MAX_CRUMBS);
  const nav = useRef<HTMLElement>(null);
  useEffect(() => {
    // The link that led here is gone, and with it the focus.
    const isLost = document.activeElement === document.body;
    if (isLost && navigator.userActivation?.hasBeenActive) nav.current?.focus();
  }, [location.hash]);

  return (
    <nav ref={nav} class="crumbs" aria-label="Key path" tabIndex={-1}>
      <ol>
        {[place.subarray(0, 0), ...path].map((prefix, i, all) => {
          const name = i ? <UserText text={prefix.subarray(all[i - 1].length)} /> : "All keys";
          return (
            <li class={i ? "mono" : ""}>
              {i === path.length ? (
                <strong aria-current="page">{name}</strong>
              ) : (
                <a href={linkToList(query, { prefix })}>{name}</a>
              )}
            </li>
          );
        })}
      </ol>
    </nav>
  );
}

export function PastNotice({ query }: { query: Query }) {
  const { asOf, asOfTime } = query;
  const { value: isFuture } = useRead(
    async ({ verified }, signal) =>
      asOf === undefined
        ? Date.parse(asOfTime ?? "") > Date.now()
        : verified && asOf >= (await verified.checkpoint({ signal })).size,
    [asOf, asOfTime],
  );
  if (!isPast(query)) return null;
  const moment = <strong>{asOfTime ?? `entry ${asOf}`}</strong>;
  return (
    <Notice tone={isFuture ? "warning" : "info"}>
      {isFuture ? (
        <>
          The ledger has not reached {moment}
          {asOfTime && ", so this is its newest state"}.
        </>
      ) : (
        <>This is the ledger as of {moment}.</>
      )}{" "}
      <a href={linkTo({ ...query, asOf: undefined, asOfTime: undefined })}>Return to the present</a>
    </Notice>
  );
}

/** Holds the name of the open dialog. Navigating closes it, because it concerns the previous place. */
export function useDialog<Name extends string>() {
  const [opened, setOpened] = useState<{ name: Name; hash: string }>();
  if (opened && opened.hash !== location.hash) setOpened(undefined);
  const setDialog = (name?: Name) => setOpened(name && { name, hash: location.hash });
  return [opened?.name, setDialog] as const;
}
