// The trust state, in the format that the Go client and the scribe command use.

import { type Data, decodeFile } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import { type Json, JsonNumber, formatJson } from "../base/json.js";
import { formatNanos } from "../base/time.js";
import { TrustStoreError, tooOldFor } from "../errors.js";
import { type KeyChange, type TrustedKey, parseChange, parseExpiry } from "./keychange.js";
import { type End, type Keyring, MAX_CHANGES, newKeyring } from "./keyring.js";
import { type Checkpoint, isVerifier, parseCheckpoint, verifySigned } from "./note.js";

export const MAX_STATE_BYTES = 8 << 20;
/** A signature line on a key change. Earlier versions reject a new field, but preserve the line. */
const ACCEPTED_LINE = "— accepted-loss YWNjZXB0ZWQ=\n";

export interface TrustState {
  pin: Checkpoint;
  keys: Keyring;
  /** The progress of `scribe audit`, which other writers preserve. */
  audit?: Json;
  /** The user has accepted the loss of any entries that precede these origins. */
  accepted?: readonly string[];
}

/** Parses a state of format 2 or 1, or a bare checkpoint. */
export async function parseState(file: Data): Promise<TrustState> {
  checkState(file.length <= MAX_STATE_BYTES, "it is too large");
  const text = decodeFile(file);
  if (!/^\s*\{\s*["}]/.test(text)) return { pin: parseCheckpoint(text), keys: newKeyring([]) };

  const state = Fields.parse(text, TrustStoreError);
  const format = state.uint("format");
  if (format > 2n) throw tooOldFor(`a trust state of format ${format}`);
  checkState(format === 1n || format === 2n, `format ${format} is unknown to this version`);
  const strings = (name: string) => (state.has(name) ? state.strings(name) : []);
  const pin = parseCheckpoint(state.string("checkpoint"));
  const given = strings("given_keys");
  let audit = state.members.get("audit");
  let current: TrustedKey[];
  if (format === 1n) {
    await verifySigned(pin, strings("keys"));
    current = strings("keys").map((key) => ({ key }));
    const converted = ["format", "keys", "given_keys"];
    audit = new Map([...state.members].filter(([name]) => !converted.includes(name)));
  } else {
    state.only("format", "checkpoint", "keys", "given_keys", "key_changes", "audit");
    current = state.has("keys") ? state.objects("keys").map(parseKey) : [];
  }
  checkState([...given, ...current.map(({ key }) => key)].every(isVerifier), "a key is invalid");
  checkState(current.length > 0 || given.length === 0, "it has given_keys without keys");
  const notes = strings("key_changes");
  const { changes, ends } = await parseChanges(notes.map(unmark));
  const accepted = changes.filter(({ note }, i) => note !== notes[i]).map(({ origin }) => origin);
  return { pin, keys: { given, current, changes, ends }, audit, accepted };
}

export function formatState({ pin, keys, audit, accepted }: TrustState): string {
  const formatKey = ({ key, until }: TrustedKey): Json => {
    const fields = new Map([["key", key]]);
    return until ? fields.set("until", formatNanos(until)) : fields;
  };
  const state = new Map<string, Json>([
    ["format", new JsonNumber("2")],
    ["checkpoint", pin.note],
    ["keys", keys.current.map(formatKey)],
    ["given_keys", [...keys.given]],
  ]);
  if (keys.changes.length > 0)
    state.set(
      "key_changes",
      keys.changes.map(
        ({ note, origin }) => unmark(note) + (accepted?.includes(origin) ? ACCEPTED_LINE : ""),
      ),
    );
  if (audit !== undefined) state.set("audit", audit);
  return formatJson(state) + "\n";
}

/** Removes the record of an accepted loss, which a server could also add to a key change. */
function unmark(note: string): string {
  return note
    .split("\n")
    .filter((line) => line + "\n" !== ACCEPTED_LINE)
    .join("\n");
}

function parseKey(fields: Fields): TrustedKey {
  const expiry = fields.only("key", "until").string("until", "");
  const until = parseExpiry(expiry);
  checkState(!expiry || until, "an expiry is invalid");
  return { key: fields.string("key"), until };
}

async function parseChanges(notes: string[]): Promise<Pick<Keyring, "changes" | "ends">> {
  checkState(notes.length <= MAX_CHANGES, "it has too many key changes");
  const changes: KeyChange[] = [];
  const ends = new Map<string, End>();
  for (const note of notes) {
    const change = await parseChange(note);
    checkState(change, "a key change is invalid");
    changes.push(change);
    if (change.end) ends.set(change.end.origin, { checkpoint: change.end, next: change.origin });
  }
  return { changes, ends };
}

function checkState(holds: unknown, violation: string): asserts holds {
  if (!holds) throw new TrustStoreError(violation);
}
