import type { ComponentProps } from "preact";
import { useState } from "preact/hooks";
import type { Index, IndexField } from "scribe-ledger";
import { Button, Checkbox, ErrorState, Field, useAction } from "../ui/index.js";
import {
  type Query,
  type Search,
  checkRange,
  isDescending,
  linkToList,
  newSearch,
  parseMoment,
  parseTime,
} from "./query.js";
import { TimeInput } from "./timeinput.js";

interface Props {
  query: Query;
  search: Search;
  indexes: Index[];
  /** Runs if nothing has changed. */
  reload(): void;
}

/** The bounds and the order of one field. */
type Range = Pick<Search, "from" | "to" | "reverse">;

/** Edits a query: a value for each leading field, and a range on the next. */
export function TermsForm({ query, search, indexes, reload }: Props) {
  const fields = indexes.find(({ name }) => name === search.index)?.fields ?? [];
  const link = linkToList(query, { columns: undefined });
  const countFilled = (eq: string[]) => [...eq.slice(0, fields.length), ""].indexOf("");
  // Each field has its own range, which therefore outlasts the retyping of an earlier field's value.
  const ranges: Partial<Record<number, Range>> = { [countFilled(search.eq)]: search };
  const asOf = query.asOf?.toString() ?? query.asOfTime ?? "";
  const initial = { link, eq: search.eq, history: search.history, ranges, asOf };
  const [edited, setDraft] = useState(initial);
  if (edited.link !== link) setDraft(initial);
  const draft = edited.link === link ? edited : initial;
  const filled = countFilled(draft.eq);
  const next = fields.at(filled);
  const range = draft.ranges[filled] ?? { from: "", to: "" };
  const setRange = (changes: Partial<Range>) =>
    setDraft({ ...draft, ranges: { ...draft.ranges, [filled]: { ...range, ...changes } } });
  const bind = (name: "from" | "to") => ({
    value: range[name],
    onInput: (event: { currentTarget: { value: string } }) =>
      setRange({ [name]: event.currentTarget.value }),
  });
  const setValue = (at: number, value: string) => {
    const eq = fields.map((_, i) => (i === at ? value : (draft.eq.at(i) ?? "")));
    setDraft({ ...draft, eq });
  };

  const { run, error } = useAction(async () => {
    const eq = draft.eq.slice(0, filled).map((text, i) => toTerm(text, fields[i]));
    const [from, to] = [range.from, range.to].map((text) => (next ? toTerm(text, next) : ""));
    checkRange({ from, to }, next);
    const moment = draft.asOf.trim() ? parseMoment(draft.asOf.trim()) : {};
    const changes = {
      search: { ...search, eq, from, to, history: draft.history, reverse: range.reverse },
    };
    const target = linkToList(query, { ...changes, asOf: moment.asOf, asOfTime: moment.asOfTime });
    if (target === location.hash) reload();
    else location.assign(target);
  });

  return (
    <form class="search terms" role="search" onSubmit={run} autocomplete="off" spellcheck={false}>
      <div class="search-row">
        <Field label="Index">
          <select
            value={search.index}
            onChange={(event) =>
              location.assign(
                linkToList(query, {
                  search: newSearch(event.currentTarget.value),
                  columns: undefined,
                }),
              )
            }
          >
            {indexes.map(({ name }) => (
              <option>{name}</option>
            ))}
          </select>
        </Field>
        {fields.map(({ path, type }, i) => (
          <Field label={type === "time" ? `${path} is exactly` : `${path} is`}>
            <TermInput
              type={type}
              disabled={i > filled}
              placeholder={i > filled ? `Needs ${fields[i - 1].path}` : `Any ${type}`}
              value={i > filled ? "" : (draft.eq.at(i) ?? "")}
              onInput={(event) => setValue(i, event.currentTarget.value)}
            />
          </Field>
        ))}
      </div>
      <div class="search-row">
        {next && (
          <>
            <Field label={`${next.path} from`}>
              <TermInput type={next.type} {...bind("from")} />
            </Field>
            <Field label={`${next.path} before`}>
              <TermInput type={next.type} {...bind("to")} />
            </Field>
          </>
        )}
        <Field label="As of">
          <TimeInput
            placeholder="Now, a seq or a UTC time"
            value={draft.asOf}
            onInput={(event) => setDraft({ ...draft, asOf: event.currentTarget.value })}
          />
        </Field>
      </div>
      <div class="row">
        <Button type="submit" icon="search">
          Apply
        </Button>
        <Checkbox
          label="All versions"
          checked={draft.history}
          onChange={(history) => setDraft({ ...draft, history })}
        />
        <Checkbox
          label={next?.type === "time" ? "Newest first" : "Descending"}
          checked={isDescending(range, next)}
          onChange={(reverse) => setRange({ reverse })}
        />
      </div>
      {error !== undefined && <ErrorState title="Nothing was applied" error={error} />}
    </form>
  );
}

function TermInput({ type, ...rest }: Pick<IndexField, "type"> & ComponentProps<typeof TimeInput>) {
  if (type === "time") return <TimeInput {...rest} />;
  const example = type === "number" ? "1234.5" : "";
  return <input class="mono" autocapitalize="off" placeholder={example} {...rest} />;
}

function toTerm(text: string, { type }: IndexField): string {
  if (type === "text") return text;
  const trimmed = text.trim();
  // The node accepts dates and RFC 3339, also before 1970.
  const isPortable = /^(\d{4}-\d\d-\d\d(T[\d:]{8}[\d.]*(Z|[+-][\d:]{5}))?)?$/.test(trimmed);
  return type === "number" || isPortable ? trimmed : parseTime(trimmed);
}
