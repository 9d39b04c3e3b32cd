// Puts and deletes. Each is conditional on the version that the user has seen.

import { useState } from "preact/hooks";
import { ConditionFailedError, OutcomeUnknownError, ServerError } from "scribe-ledger";
import { ConfirmDialog, Dialog, Field, Loading, Notice, UserText } from "../ui/index.js";
import { useLedger, useRead } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { withoutCommitment } from "./amounts.js";
import { decodeText, isJson, toBase64 } from "./formats.js";
import { type Key, encodeText } from "./keys.js";
import { linkTo } from "./query.js";
import { MissingKeyError, type Row } from "./rows.js";
import { loadValue } from "./value.js";

const MAX_EDITED_BYTES = 256 << 10;

interface PutProps {
  /** The key to write. Without it, the user enters a key that starts with `prefix`. */
  target?: Key;
  prefix?: Key;
  /** The live version. Without it, the key must have none. */
  replaces?: Row;
  onClose(): void;
}

export function PutDialog(props: PutProps) {
  const { replaces, onClose } = props;
  const { value, error, reload } = useRead(async (ledger, signal) => {
    if (!replaces || replaces.erased) return { text: "" };
    if (replaces.size > MAX_EDITED_BYTES) return {};
    const { value, subject } = await loadValue(ledger, replaces, signal);
    const text = decodeText(value);
    // A text area would silently turn CRLF into LF.
    return text?.includes("\r") ? { subject } : { text, subject };
  }, []);
  if (value) return <PutForm {...props} initial={value.text} initialSubject={value.subject} />;
  if (error instanceof MissingKeyError) return <PutForm {...props} initial="" />;
  if (!error) return <Loading />;
  return (
    <Dialog title="Edit the value" onClose={onClose}>
      <Failure title="The value could not be read" error={error} retry={reload} />
    </Dialog>
  );
}

/** `initial` is undefined if the present value cannot be edited as text. */
function PutForm(props: PutProps & { initial?: string; initialSubject?: string }) {
  const { target, prefix, replaces, onClose, initial } = props;
  const { plain } = useLedger();
  const idempotencyKey = useIdempotencyKey();
  const [name, setName] = useState((prefix && decodeText(prefix)) ?? "");
  const [text, setText] = useState(initial ?? "");
  const [type, setType] = useState(withoutCommitment(replaces?.contentType ?? ""));
  const [subject, setSubject] = useState(props.initialSubject ?? "");
  const [file, setFile] = useState<File>();
  const guessedType = file
    ? file.type
    : isJson(text)
      ? "application/json"
      : "text/plain; charset=utf-8";
  const isInvalidJson = !file && /\bjson\b/.test(type) && initial !== undefined && !isJson(text);

  async function put(): Promise<void> {
    const key = target ?? encodeText(name);
    const condition = replaces ? { ifSeq: replaces.seq } : { ifAbsent: true };
    const options = {
      ...condition,
      idempotencyKey,
      contentType: type || guessedType,
      ...(subject && { subject }),
    };
    const value = file ? new Uint8Array(await file.arrayBuffer()) : text;
    await plain.put(key, value, options).catch((error: unknown) => explain(error, replaces));
    if (!target) location.assign(linkTo({ key }));
  }

  return (
    <ConfirmDialog
      title={replaces ? "Edit the value" : target ? "Put a value" : "New key"}
      action="Save"
      onConfirm={put}
      onClose={onClose}
    >
      {target ? (
        <p class="mono">
          <UserText text={target} />
        </p>
      ) : (
        <Field label="Key">
          <input
            class="mono"
            required
            spellcheck={false}
            autocapitalize="off"
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </Field>
      )}
      {initial === undefined ? (
        <p class="muted">
          This value is binary, is large or has CRLF line ends. Replace it with a file.
        </p>
      ) : (
        <Field label="Value">
          <textarea
            class="mono"
            rows={10}
            spellcheck={false}
            disabled={file !== undefined}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </Field>
      )}
      {isInvalidJson && <Notice tone="warning">The value is not valid JSON.</Notice>}
      <Field label={initial === undefined ? "File" : "Or a file"}>
        <input
          type="file"
          required={initial === undefined}
          onChange={({ currentTarget: { files } }) => {
            setFile(files?.[0]);
            if (files?.[0]) setType("");
          }}
        />
      </Field>
      <Field label="Content type" hint="Saving appends a version. No version can ever be removed.">
        <input
          spellcheck={false}
          placeholder={guessedType}
          value={type}
          onInput={(event) => setType(event.currentTarget.value)}
        />
      </Field>
      <Field label="Subject" hint="Only a value that has a subject can be erased later.">
        <input
          spellcheck={false}
          autocapitalize="off"
          autocomplete="off"
          required={replaces?.subjectId !== undefined}
          value={subject}
          onInput={(event) => setSubject(event.currentTarget.value)}
        />
      </Field>
    </ConfirmDialog>
  );
}

export function DeleteDialog({ row, onClose }: { row: Row; onClose(): void }) {
  const { plain } = useLedger();
  const options = { ifSeq: row.seq, idempotencyKey: useIdempotencyKey() };
  const remove = () =>
    plain.delete(row.keyBytes, options).catch((error: unknown) => explain(error, row));
  return (
    <ConfirmDialog
      title="Delete this key?"
      action="Delete"
      danger
      onConfirm={remove}
      onClose={onClose}
    >
      <p class="mono">
        <UserText text={row.keyBytes} />
      </p>
      <p>The key will have no live version. Its earlier versions remain readable in the history.</p>
    </ConfirmDialog>
  );
}

/** Returns one key for all attempts of a dialog, so that a retry gets the first one's outcome. */
function useIdempotencyKey(): string {
  const [key] = useState(() => toBase64(crypto.getRandomValues(new Uint8Array(18))));
  return key;
}

/** Throws the error of a write, with a remedy that applies to the console. */
function explain(cause: unknown, replaces: Row | undefined): never {
  if (cause instanceof OutcomeUnknownError) {
    const remedy = "trying again is safe, because it cannot be applied twice";
    throw new Error(`the node did not confirm the write; ${remedy}`, { cause });
  }
  if (cause instanceof ServerError && cause.code === "idempotency_mismatch") {
    const remedy = "close this dialog, and edit the key";
    throw new Error(`your earlier attempt was written, but not this change; ${remedy}`, { cause });
  }
  if (!(cause instanceof ConditionFailedError)) throw cause;
  const message = replaces
    ? `the key has changed since version ${replaces.seq}, so nothing was written; close this dialog to see the newest version`
    : "the key already has a value, so nothing was written; open the key to edit it";
  throw new Error(message, { cause });
}
