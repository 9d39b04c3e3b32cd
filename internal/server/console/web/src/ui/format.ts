const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

export function formatCount(n: number | bigint): string {
  return whole.format(n);
}

/** Returns a count with its noun, such as "2 segments". */
export function plural(n: number | bigint, one: string, many = one + "s"): string {
  return `${formatCount(n)} ${Number(n) === 1 ? one : many}`;
}

export function formatBytes(bytes: number | bigint): string {
  let [n, unit] = [Number(bytes), 0];
  for (; n >= 1024 && unit < BYTE_UNITS.length - 1; unit++) n /= 1024;
  return `${n.toFixed(unit > 0 && n < 100 ? 1 : 0)} ${BYTE_UNITS[unit]}`;
}

export function formatDuration(seconds: number): string {
  const round = (n: number) => Number(n.toPrecision(n < 100 ? 2 : 3));
  if (seconds === 0) return "0 ms";
  if (seconds < 1) return `${round(seconds * 1000)} ms`;
  if (seconds < 120) return `${round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86_400)} days`;
}

/** Turns a message of the node or the SDK into a sentence. */
export function sentence(message: string): string {
  return capitalize(message) + (/[.!?]$/.test(message) ? "" : ".");
}

/** Capitalizes the first word, unless it is an identifier such as a URL or a setting. */
export function capitalize(text: string): string {
  return text.replace(/^[a-z](?=[a-z]*[:,]?( |$))/, (letter) => letter.toUpperCase());
}
