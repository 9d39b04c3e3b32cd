// Changes one byte of a verified proof, and checks each link of the result again.

import {
  type Inclusion,
  type Path,
  VerificationError,
  checkCheckpoint,
  tracePath,
} from "scribe-ledger";
import { fromBase64, toBase64, toHex } from "../browse/formats.js";

/** A part of a proof. A number is the level of a sibling, counting from 0. */
export type Part = "value" | "record" | number | "root" | "signature";

export interface Change {
  part: Part;
  offset: number;
}

export interface Outcome {
  /** Returns the bytes of a part after the change. */
  bytes(part: Part): Uint8Array;
  path: Path;
  /** Whether the record has the value's hash. It is true if there is no value. */
  valueMatches: boolean;
  rootMatches: boolean;
  isSigned: boolean;
}

const KEY_ID_BYTES = 4;

/** Returns the parts of a proof that have bytes, from the value to the signature. */
export function partsOf({ path }: Inclusion): Part[] {
  const value: Part[] = path.value?.length ? ["value"] : [];
  return [...value, "record", ...path.siblings.keys(), "root", "signature"];
}

export async function evaluate(
  proof: Inclusion,
  keys: string[],
  change?: Change,
): Promise<Outcome> {
  const { path: input, checkpoint } = proof;
  const lines = checkpoint.note.split("\n");
  const signatureOf = (line: string) => fromBase64(line.split(" ")[2]);
  const at = lines.findIndex((line) => {
    if (!line.startsWith(`— ${checkpoint.origin} `)) return false;
    const id = toHex(signatureOf(line).subarray(0, KEY_ID_BYTES));
    return keys.some((key) => key.startsWith(`${checkpoint.origin}+${id}+`));
  });
  if (at < 0) throw new VerificationError("no trusted key signed the checkpoint");
  const signed = signatureOf(lines[at]);

  const original = (part: Part): Uint8Array => {
    if (typeof part === "number") return fromHex(input.siblings[part]);
    if (part === "root") return fromHex(checkpoint.root);
    if (part === "signature") return signed.subarray(KEY_ID_BYTES);
    return input[part] ?? new Uint8Array();
  };
  const altered = change && original(change.part).map((b, i) => (i === change.offset ? b ^ 1 : b));
  const bytes = (part: Part) => (altered && part === change.part ? altered : original(part));

  const path = await tracePath({
    ...input,
    value: input.value && bytes("value"),
    record: bytes("record"),
    siblings: input.siblings.map((_, level) => toHex(bytes(level))),
  });
  const signature = Uint8Array.of(...signed.subarray(0, KEY_ID_BYTES), ...bytes("signature"));
  lines[2] = toBase64(bytes("root"));
  lines[at] = `— ${checkpoint.origin} ${toBase64(signature)}`;
  const isSigned = await checkCheckpoint(lines.join("\n"), keys).then(
    () => true,
    (error: unknown) => (error instanceof VerificationError ? false : Promise.reject(error)),
  );
  const recorded = toHex(bytes("record").subarray(-32));
  return {
    bytes,
    path,
    valueMatches: (path.valueHash ?? recorded) === recorded,
    rootMatches: path.root === toHex(bytes("root")),
    isSigned,
  };
}

function fromHex(text: string): Uint8Array {
  return Uint8Array.from(text.match(/../g) ?? [], (digits) => parseInt(digits, 16));
}
