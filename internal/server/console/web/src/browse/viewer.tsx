import { useEffect, useMemo, useState } from "preact/hooks";
import { Button, Notice, UserText, formatCount } from "../ui/index.js";
import {
  HEX_PAGE_BYTES,
  decodeText,
  hexDump,
  imageType,
  indentJson,
  looksBinary,
  paginate,
  tokenizeJson,
} from "./formats.js";
import { type Key, parentOf } from "./keys.js";
import { fileName, saveFile } from "./save.js";

type Value = Uint8Array<ArrayBuffer>;

/** Shows a value in each format that fits it, one page at a time. */
export function Viewer({ name, bytes }: { name: Key; bytes: Value }) {
  const { image, json, text, formats } = useMemo(() => analyze(bytes), [bytes]);
  const [format, setFormat] = useState(formats[0]);
  const [index, setIndex] = useState(0);
  const source = format === "JSON" ? json : format === "Text" ? text : undefined;
  const pages = useMemo(() => (source === undefined ? undefined : paginate(source)), [source]);
  const count = format === "Hex" ? Math.ceil(bytes.length / HEX_PAGE_BYTES) : (pages?.length ?? 1);
  const offset = index * HEX_PAGE_BYTES;
  const save = () => saveFile(fileName(name.subarray(parentOf(name).length), "value"), [bytes]);

  return (
    <div class="viewer">
      <div class="heading">
        <div class="formats" role="group" aria-label="Format">
          {formats.map((other) => (
            <button
              type="button"
              aria-pressed={other === format}
              onClick={() => {
                setFormat(other);
                setIndex(0);
              }}
            >
              {other}
            </button>
          ))}
        </div>
        <Button variant="quiet" icon="download" onClick={save}>
          Save value
        </Button>
      </div>
      {format === "Image" && image ? (
        <Picture bytes={bytes} type={image} />
      ) : (
        <pre
          key={`${format} ${index}`}
          class={format.toLowerCase()}
          role="group"
          aria-label="Value"
          tabIndex={0}
        >
          {bytes.length === 0 && <span class="muted">The value is empty.</span>}
          {!pages ? (
            hexDump(bytes.subarray(offset, offset + HEX_PAGE_BYTES), offset)
          ) : format === "JSON" ? (
            tokenizeJson(pages[index]).map(({ text, kind }) =>
              kind ? (
                <span class={kind}>
                  <UserText text={text} multiline />
                </span>
              ) : /^[ -~\n]*$/.test(text) ? (
                text
              ) : (
                <UserText text={text} multiline />
              ),
            )
          ) : (
            <UserText text={pages[index]} multiline />
          )}
        </pre>
      )}
      {count > 1 && <Pager index={index} count={count} onChange={setIndex} />}
    </div>
  );
}

/** Returns the forms of a value, with the most useful format first. */
function analyze(bytes: Value) {
  const [image, text] = [imageType(bytes), decodeText(bytes)];
  const json = text && indentJson(text);
  const formats: ("Image" | "JSON" | "Text" | "Hex")[] = ["Hex"];
  if (text !== undefined) formats.splice(looksBinary(text) ? 1 : 0, 0, "Text");
  if (json) formats.unshift("JSON");
  if (image) formats.unshift("Image");
  return { image, json, text, formats };
}

function Picture({ bytes, type }: { bytes: Value; type: string }) {
  const url = useMemo(() => URL.createObjectURL(new Blob([bytes], { type })), [bytes]);
  const [isBroken, setIsBroken] = useState(false);
  useEffect(() => () => URL.revokeObjectURL(url), [url]);
  return (
    <div class="picture">
      {isBroken ? (
        <Notice tone="neutral">The value starts like an image, but cannot be decoded.</Notice>
      ) : (
        <img src={url} alt="The stored value" onError={() => setIsBroken(true)} />
      )}
    </div>
  );
}

export function Pager(props: { index: number; count: number; onChange(index: number): void }) {
  const { index, count, onChange } = props;
  const go = (to: number) => onChange(Math.max(0, Math.min(Math.trunc(to) || 0, count - 1)));
  return (
    <div class="row end pager">
      <label>
        Part{" "}
        <input
          type="number"
          min={1}
          max={count}
          value={index + 1}
          onChange={(event) => go(event.currentTarget.valueAsNumber - 1)}
        />{" "}
        of {formatCount(count)}
      </label>
      <Button onClick={() => go(index - 1)}>Previous</Button>
      <Button onClick={() => go(index + 1)}>Next</Button>
    </div>
  );
}
