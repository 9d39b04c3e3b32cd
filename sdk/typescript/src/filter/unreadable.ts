/** Counts, for one list or watch, the values whose time a date comparison could not read. */
export class UnreadableTimes {
  private count = 0;
  private reported = 0;

  /**
   * The caller of a watch cannot wait for the total. With `isEndless`, the count is therefore also
   * reported whenever it has doubled, which does not flood a log.
   */
  constructor(
    private readonly warn: (text: string) => void = console.warn,
    private readonly isEndless = false,
  ) {}

  add(count: number): void {
    this.count += count;
    if (this.isEndless && this.count >= 2 * this.reported) this.report();
  }

  /** Warns of the count, if it has grown since the last warning. */
  report(): void {
    const { count, warn } = this;
    if (count === this.reported) return;
    this.reported = count;
    warn(
      `the filter could not read the time in ${count} value${count === 1 ? "" : "s"}; ` +
        "a time must be an ISO 8601 string with a zone, such as 2026-03-01T10:00:00Z",
    );
  }
}
