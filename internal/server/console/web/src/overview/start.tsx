import { ENDPOINT } from "../api.js";
import type { Status } from "../cluster.js";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Card, Command } from "../ui/index.js";

/** Protecting a ledger writes a few entries. Beyond this many, it is not new. */
const MAX_OWN_ENTRIES = 200;

/** Reports whether the ledger has no entries, apart from those about its access keys. */
export function useIsEmpty(status: Status | undefined): boolean {
  const { identity, may, request } = useSession();
  const size = status?.tree_size ?? Infinity;
  const isUnclear = identity.protected && may("inspect_all") && size <= MAX_OWN_ENTRIES;
  const { value } = useLoad(
    async (signal) => {
      if (!isUnclear) return false;
      const path = `/v1/entries?keys_only=1&limit=${MAX_OWN_ENTRIES}`;
      const { entries } = await request<{ entries: { op: string; key?: string }[] }>(path, {
        signal,
      });
      const isReserved = (key = "") => key.startsWith(identity.reserved_prefix ?? "");
      return entries.every(({ op, key }) => op === "segment" || isReserved(key));
    },
    [isUnclear && size],
  );
  return size === 0 || value === true;
}

export function FirstCommands() {
  const { identity } = useSession();
  const curl = identity.protected ? 'curl -u ":$SCRIBE_KEY"' : "curl";
  const steps = {
    "Write a value": `${curl} -X PUT --data 'hello, ledger' ${ENDPOINT}/v1/kv/greeting`,
    "Read it back": `${curl} ${ENDPOINT}/v1/kv/greeting`,
    "Verify it (in a clone, the program is .bin/scribe)": `scribe verify greeting --endpoint ${ENDPOINT}`,
  };
  return (
    <Card
      title="The ledger is empty"
      description={`Try these commands in a terminal${identity.protected ? ", with an access key in SCRIBE_KEY" : ""}.`}
    >
      <ol class="steps">
        {Object.entries(steps).map(([title, command]) => (
          <li key={title}>
            {title}
            <Command text={command} />
          </li>
        ))}
      </ol>
    </Card>
  );
}
