import type { Unit } from "scribe-ledger";

/** Formats an amount with its unit, if it has one. With a scale of 2, 1250 is "12.50 EUR". */
export function formatAmount(amount: bigint, { name, scale = 0 }: Unit): string {
  const digits = String(amount < 0n ? -amount : amount).padStart(scale + 1, "0");
  const number = scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits;
  return (amount < 0n ? "-" : "") + number + (name ? ` ${name}` : "");
}
