import { useLayoutEffect, useState } from "preact/hooks";
import { Button, Checkbox, ErrorState, Field, Notice, useAction } from "../ui/index.js";
import { useLedger } from "../verify/ledger.js";
import { encodeText } from "./keys.js";
import { type Query, countFilters, linkToList, parseMoment, parsePeriod } from "./query.js";
import { TimeInput } from "./timeinput.js";

/** Edits the prefix, the moment and the filters of a list. `reload` runs if nothing has changed. */
export function SearchForm({ query, reload }: { query: Query; reload(): void }) {
  const { view } = query;
  const { mayReadValues } = useLedger();
  const initial = {
    // An input cannot hold line breaks, or bytes that are not UTF-8.
    prefix: new TextDecoder().decode(query.prefix).replace(/[\r\n]/g, ""),
    asOf: query.asOf?.toString() ?? query.asOfTime ?? "",
    filter: query.filter ?? "",
    op: query.op ?? "",
    fromTime: query.fromTime ?? "",
    toTime: query.toTime ?? "",
  };
  const link = linkToList(query, { columns: undefined });
  const [draft, setDraft] = useState({ link, values: initial });
  if (draft.link !== link) setDraft({ link, values: initial });
  const values = draft.link === link ? draft.values : initial;
  const bind = (name: keyof typeof initial) => ({
    value: values[name],
    onInput: (event: { currentTarget: { value: string } }) =>
      setDraft({ link, values: { ...values, [name]: event.currentTarget.value } }),
  });
  const count = countFilters(query);
  const [isOpen, setIsOpen] = useState(count > 0);

  const { run, error } = useAction(async () => {
    const optional = <T,>(text: string, parse: (text: string) => T) =>
      text.trim() ? parse(text.trim()) : undefined;
    const moment = optional(values.asOf, parseMoment);
    const target = linkToList(query, {
      prefix: values.prefix === initial.prefix ? query.prefix : encodeText(values.prefix),
      asOf: moment?.asOf,
      asOfTime: moment?.asOfTime,
      filter: optional(values.filter, String),
      op: optional(values.op, (op) => op as Query["op"]),
      ...parsePeriod(values.fromTime, values.toTime),
    });
    if (target === (location.hash || "#/browse")) reload();
    else location.assign(target);
  });

  return (
    <form class="search" role="search" onSubmit={run} autocomplete="off" spellcheck={false}>
      <div class="search-row">
        <Field label="Prefix">
          <input class="mono" placeholder="orders/" autocapitalize="off" {...bind("prefix")} />
        </Field>
        {view === "keys" && (
          <Field label="As of">
            <TimeInput placeholder="Now, a seq or a UTC time" {...bind("asOf")} />
          </Field>
        )}
        <div class="row">
          <Button icon="filter" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
            {count > 0 ? `Filters (${count})` : "Filters"}
          </Button>
          <Button type="submit" icon="search">
            Apply
          </Button>
          {view === "keys" && count === 0 && (
            <Checkbox
              label="Folders"
              checked={!query.isFlat}
              onChange={(on) => location.assign(linkToList(query, { isFlat: !on }))}
            />
          )}
        </div>
      </div>
      {isOpen && (
        <div class="search-row">
          {mayReadValues && (
            <Field label="JSON filter">
              <input class="mono" placeholder='amount > 10 and "eu" in tags' {...bind("filter")} />
            </Field>
          )}
          {view !== "keys" && (
            <Field label="Operation">
              <select {...bind("op")}>
                <option value="">Puts and deletes</option>
                <option value="put">Puts</option>
                <option value="delete">Deletes</option>
              </select>
            </Field>
          )}
          {view !== "live" && (
            <>
              <Field label="Written from (UTC)">
                <TimeInput {...bind("fromTime")} />
              </Field>
              <Field label="Written before (UTC)">
                <TimeInput {...bind("toTime")} />
              </Field>
            </>
          )}
        </div>
      )}
      {error !== undefined && <ErrorState title="Nothing was applied" error={error} />}
    </form>
  );
}

/** Shows the node's advice about the current query, if it has any. */
export function HintNotice({ query }: { query: Query }) {
  const { hintListeners } = useLedger();
  const [hint, setHint] = useState("");
  useLayoutEffect(() => {
    setHint("");
    hintListeners.add(setHint);
    return () => void hintListeners.delete(setHint);
  }, [hintListeners, query.filter, JSON.stringify(query.search)]);
  return hint ? <Notice tone="info">Hint: {hint}</Notice> : null;
}
