import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Inclusion } from "scribe-ledger";
import { decodeText, looksBinary, toHex } from "../browse/formats.js";
import { linkTo } from "../browse/query.js";
import { Badge, Button, Field, Loading, Notice, UserText, plural } from "../ui/index.js";
import { type Change, type Outcome, type Part, evaluate, partsOf } from "./tamper.js";
import { Failure } from "./verdict.js";

/** How many bytes of a hash, and of a longer part, are drawn. */
const HASH_BYTES = 5;
const PART_BYTES = 16;
const TEXT_BYTES = 48;

export interface SignedInclusion extends Inclusion {
  /** The ledger's keys, of which one has signed the checkpoint. */
  keys: string[];
  /** Names that key for the user. */
  signedBy: string;
}

/** Draws a proof from the value to the signature, and lets the user change one byte of it. */
export function ProofPath({ proof }: { proof: SignedInclusion }) {
  const { keys, signedBy } = proof;
  const [choice, setChoice] = useState<Change>({ part: partsOf(proof)[0], offset: 0 });
  const [change, setChange] = useState<Change>();
  // The previous drawing stays until the next is ready, so that its buttons keep the focus.
  const [shown, setShown] = useState<{ genuine: Outcome; outcome: Outcome; change?: Change }>();
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    let isCurrent = true;
    Promise.all([shown?.genuine ?? evaluate(proof, keys), evaluate(proof, keys, change)]).then(
      ([genuine, outcome]) => isCurrent && setShown({ genuine, outcome, change }),
      setError,
    );
    return () => void (isCurrent = false);
  }, [change]);
  if (error) return <Failure title="The proof could not be drawn" error={error} />;
  if (!shown) return <Loading />;

  const { genuine, outcome } = shown;
  const { path, valueMatches, rootMatches, isSigned } = outcome;
  const { keyBytes: key, seq } = proof.entry;
  const parts = partsOf(proof);
  const text = decodeText(genuine.bytes("value"));
  const isText = text !== undefined && !looksBinary(text);
  const apply = (event: Event) => {
    event.preventDefault();
    setChange(choice);
  };
  /** Draws a part of the proof as a button that changes or restores one of its bytes. */
  const given = (part: Part, width: number) => {
    const offset = shown.change?.part === part ? shown.change.offset : undefined;
    const toggle = () => {
      setChoice({ part, offset: offset ?? 0 });
      setChange(offset === undefined ? { part, offset: 0 } : undefined);
    };
    return (
      <button type="button" class="part" aria-pressed={offset !== undefined} onClick={toggle}>
        <span>{nameOf(part)}</span>{" "}
        {part === "value" && isText ? (
          <TextExcerpt bytes={outcome.bytes(part)} mark={offset} />
        ) : (
          <Excerpt bytes={outcome.bytes(part)} width={width} mark={offset} />
        )}
      </button>
    );
  };

  return (
    <div class="proof">
      <div class="stack">
        <h3>
          Entry {String(seq)}:{" "}
          <a class="mono" href={linkTo({ key, seq })}>
            <UserText text={key} />
          </a>
        </h3>
        <Summary outcome={outcome} change={shown.change} signedBy={signedBy} />
        <form class="tamper" onSubmit={apply}>
          <Field label="Part">
            <select
              value={parts.indexOf(choice.part)}
              onChange={(e) => setChoice({ part: parts[Number(e.currentTarget.value)], offset: 0 })}
            >
              {parts.map((part, i) => (
                <option value={i}>{nameOf(part)}</option>
              ))}
            </select>
          </Field>
          <Field label="Byte">
            <input
              type="number"
              required
              min={0}
              max={genuine.bytes(choice.part).length - 1}
              value={Number.isNaN(choice.offset) ? "" : choice.offset}
              onInput={(e) => setChoice({ ...choice, offset: e.currentTarget.valueAsNumber })}
            />
          </Field>
          <div class="row">
            <Button type="submit" variant="primary">
              Change one byte
            </Button>
            <Button onClick={() => setChange(undefined)}>Restore</Button>
          </div>
        </form>
        <p class="muted small">
          Outlined parts came from the node: click one to change it in this drawing. This browser
          computed the filled hashes. The checkpoint covers{" "}
          {plural(proof.checkpoint.size, "entry", "entries")}.
        </p>
      </div>
      <ol class="path" aria-label="Path from the entry to the checkpoint">
        {path.valueHash && (
          <>
            {parts[0] === "value" && <Step>{given("value", PART_BYTES)}</Step>}
            <Computed name="Value hash" hash={path.valueHash} genuine={genuine.path.valueHash} />
            <Check holds={valueMatches} good="Is in the record" bad="Is not in the record" />
          </>
        )}
        <Step>{given("record", PART_BYTES)}</Step>
        <Computed name="Leaf" hash={path.leafHash} genuine={genuine.path.leafHash} />
        {path.steps.map(({ side, hash }, level) => (
          <Computed
            name={level === path.steps.length - 1 ? "Root" : "Node"}
            hash={hash}
            genuine={genuine.path.steps[level].hash}
          >
            <div class={`sibling ${side}`}>{given(level, HASH_BYTES)}</div>
          </Computed>
        ))}
        <Check
          holds={rootMatches}
          good="Equals the checkpoint's root"
          bad="Differs from the checkpoint's root"
        />
        <Step>{given("root", PART_BYTES)}</Step>
        <Step>{given("signature", PART_BYTES)}</Step>
        <Check holds={isSigned} good={`Signed by ${signedBy}`} bad="The signature is invalid" />
      </ol>
    </div>
  );
}

function Summary(props: { outcome: Outcome; change?: Change; signedBy: string }) {
  const { outcome, change, signedBy } = props;
  const breaks = [
    !outcome.valueMatches && "The value's hash is not the one in the record.",
    !outcome.rootMatches && "The path leads to another root than the checkpoint's.",
    !outcome.isSigned && "The signature does not fit the checkpoint.",
  ].filter(Boolean);
  if (breaks.length === 0) {
    return (
      <Notice tone="ok" title="The proof holds">
        {outcome.path.valueHash ? "The value and its record lead" : "The record leads"} to a
        checkpoint that is signed by {signedBy}.
      </Notice>
    );
  }
  return (
    <Notice tone="danger" title="The proof breaks">
      {change && `You changed byte ${change.offset} of “${nameOf(change.part)}”. `}
      {breaks.join(" ")}
    </Notice>
  );
}

function Step({ children }: { children: ComponentChildren }) {
  return <li class="wide">{children}</li>;
}

function Computed(props: {
  name: string;
  hash: string;
  genuine?: string;
  children?: ComponentChildren;
}) {
  const isChanged = props.hash !== props.genuine;
  return (
    <li class={isChanged ? "changed" : ""}>
      {props.children}
      <div class="node" title={props.hash}>
        <span>{props.name}</span> <code>{props.hash.slice(0, 2 * HASH_BYTES)}</code>
        {isChanged && <span class="sr-only">changed</span>}
      </div>
    </li>
  );
}

function Check({ holds, good, bad }: { holds: boolean; good: string; bad: string }) {
  return (
    <li class={holds ? "wide" : "wide changed"}>
      <Badge tone={holds ? "ok" : "danger"} icon={holds ? "check" : "close"}>
        {holds ? good : bad}
      </Badge>
    </li>
  );
}

/** Shows `width` bytes in hex: the first, or those around the marked one. */
function Excerpt({ bytes, width, mark }: { bytes: Uint8Array; width: number; mark?: number }) {
  const start = Math.max(0, Math.min((mark ?? 0) - (width >> 1), bytes.length - width));
  const hex = (from: number, to: number) => toHex(bytes.subarray(from, to));
  return (
    <code>
      {mark === undefined ? (
        hex(0, width)
      ) : (
        <>
          {hex(start, mark)}
          <mark>{hex(mark, mark + 1)}</mark>
          {hex(mark + 1, start + width)}
        </>
      )}
    </code>
  );
}

/** Is like `Excerpt` for text. It shows and marks whole characters. */
function TextExcerpt({ bytes, mark }: { bytes: Uint8Array; mark?: number }) {
  const align = (at: number, step: number) => {
    while ((bytes[at] & 0xc0) === 0x80) at += step;
    return Math.max(0, at);
  };
  const start = align(Math.min((mark ?? 0) - TEXT_BYTES / 2, bytes.length - TEXT_BYTES), -1);
  const end = align(start + TEXT_BYTES + 3, 1);
  const [from, to] = mark === undefined ? [end, end] : [align(mark, -1), align(mark + 1, 1)];
  const text = (from: number, to: number) => <UserText text={bytes.subarray(from, to)} />;
  return (
    <code>
      {start > 0 && "…"}
      {text(start, from)}
      {from < to && <mark>{text(from, to)}</mark>}
      {text(to, end)}
      {end < bytes.length && "…"}
    </code>
  );
}

function nameOf(part: Part): string {
  if (typeof part === "number") return `Sibling ${part + 1}`;
  return { value: "Value", record: "Record", root: "Checkpoint root", signature: "Signature" }[
    part
  ];
}
