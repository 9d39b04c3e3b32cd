import type { Cause } from "./verdict.js";

const ADVICE: Record<Cause, string> = {
  time: "a time must be an ISO 8601 string with a zone, such as 2026-03-01T10:00:00Z",
  path:
    'for a name with dots, write a filter with $["a.b"]; for a list of strings, write "x" in a; ' +
    "for objects in a list, write a[0].b, or query an index on a.b to search them all",
};

/** Counts, for one list or watch, the values whose time or path the filter could not read. */
export class UnreadableValues {
  private readonly count = { time: 0, path: 0 };
  private readonly reported = { time: 0, path: 0 };

  /**
   * The caller of a watch cannot wait for a total. With `isEndless`, a count is therefore also
   * reported whenever it has doubled, which does not flood a log.
   */
  constructor(
    private readonly warn: (text: string) => void = console.warn,
    private readonly isEndless = false,
  ) {}

  add(cause: Cause, count: number): void {
    this.count[cause] += count;
    if (this.isEndless && this.count[cause] >= 2 * this.reported[cause]) this.reportCause(cause);
  }

  /** Adds the counts of a page that a node has filtered. */
  addPage(headers: Pick<Headers, "get">): void {
    this.add("time", Number(headers.get("x-scribe-unreadable-times")) || 0);
    this.add("path", Number(headers.get("x-scribe-unreadable-paths")) || 0);
  }

  /** Warns of each count that has grown since its last warning. */
  report(): void {
    this.reportCause("time");
    this.reportCause("path");
  }

  /** Returns the warnings that `report` would issue, and leaves them to the caller. */
  takeWarnings(): string[] {
    return [this.takeWarning("time"), this.takeWarning("path")].filter((text) => text !== "");
  }

  private reportCause(cause: Cause): void {
    const { warn } = this;
    const text = this.takeWarning(cause);
    if (text) warn(text);
  }

  /** Returns the warning about a count, or "" if that has not grown since its last warning. */
  private takeWarning(cause: Cause): string {
    const count = this.count[cause];
    if (count === this.reported[cause]) return "";
    this.reported[cause] = count;
    const noun = count === 1 ? "value" : "values";
    return `the filter could not read the ${cause} in ${count} ${noun}; ${ADVICE[cause]}`;
  }
}
