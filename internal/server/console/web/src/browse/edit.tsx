// Puts and deletes. Each is conditional on the version that the user has seen. Only the
// verifying client writes, because it sends nothing to a node that fails verification.

import { useState } from "preact/hooks";
import { useSession } from "../session.js";
import {
  Button,
  Checkbox,
  ConfirmDialog,
  Dialog,
  Field,
  Loading,
  Notice,
  UserText,
} from "../ui/index.js";
import { type Ledger, useLedger, useRead } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { isBalance, toDirectType } from "./amounts.js";
import { type Book, findBook, listBooks } from "./books.js";
import { decodeText, isJson } from "./formats.js";
import { type Key, encodeText, isSameKey } from "./keys.js";
import { listVersions } from "./listing.js";
import { linkTo } from "./query.js";
import { MissingKeyError, type Row } from "./rows.js";
import { PAGE_SIZE } from "./timeline.js";
import { loadValue } from "./value.js";
import { BalanceWarning, BookRefusal, NewerVersion, NoSignerRefusal } from "./writenotices.js";
import { conditionOn, explainFailure, isConflict, newIdempotencyKey } from "./writes.js";

const MAX_EDITED_BYTES = 256 << 10;

interface PutProps {
  /** The key to write. Without it, the user enters a key that starts with `prefix`. */
  target?: Key;
  prefix?: Key;
  /** The live version. Without it, the key must have none. */
  replaces?: Row;
  onClose(): void;
}

/** What the editor starts with. `text` is undefined if the value cannot be edited as text. */
interface Initial {
  text?: string;
  subject?: string;
  books: Book[];
  hasAdds: boolean;
}

export function PutDialog(props: PutProps) {
  const { target, replaces, onClose } = props;
  const session = useSession();
  const { value, error, reload } = useRead(async (ledger, signal): Promise<Initial> => {
    const [content, books, history] = await Promise.all([
      loadContent(ledger, replaces, signal),
      // The list only allows an early refusal. The node enforces the rules in any case.
      listBooks(session, signal).catch(() => []),
      target && listVersions(ledger, target, {}, PAGE_SIZE, signal),
    ]);
    return { ...content, books, hasAdds: history?.rows.some(isBalance) ?? false };
  }, []);
  if (error) {
    return (
      <Dialog title="Edit the value" onClose={onClose}>
        <Failure title="The value could not be read" error={error} retry={reload} />
      </Dialog>
    );
  }
  if (!value) return <Loading />;
  const book = target && findBook(value.books, target);
  if (!book) return <PutForm {...props} initial={value} />;
  return (
    <Dialog title="This key cannot be edited" onClose={onClose}>
      <BookRefusal book={book} />
      <div class="row end">
        <Button onClick={onClose}>Cancel</Button>
      </div>
    </Dialog>
  );
}

async function loadContent(ledger: Ledger, row: Row | undefined, signal: AbortSignal) {
  if (!row || row.erased) return { text: "" };
  if (row.size > MAX_EDITED_BYTES) return {};
  try {
    const { value, subject } = await loadValue(ledger, row, signal);
    const text = decodeText(value);
    // A text area would silently turn CRLF into LF.
    return text?.includes("\r") ? { subject } : { text, subject };
  } catch (error) {
    if (error instanceof MissingKeyError) return { text: "" };
    throw error;
  }
}

function PutForm(props: PutProps & { initial: Initial }) {
  const { target, prefix, replaces, onClose } = props;
  const { text: initial, books, hasAdds } = props.initial;
  const ledger = useLedger();
  const { verified } = ledger;
  const [idempotencyKey, setIdempotencyKey] = useState(newIdempotencyKey);
  const [conflict, setConflict] = useState<{ row: Row; isAccepted: boolean }>();
  const [name, setName] = useState((prefix && decodeText(prefix)) ?? "");
  const [text, setText] = useState(initial ?? "");
  const [type, setType] = useState(toDirectType(replaces?.contentType ?? ""));
  const [subject, setSubject] = useState(props.initial.subject ?? "");
  const [file, setFile] = useState<File>();
  const guessedType = file
    ? file.type
    : isJson(text)
      ? "application/json"
      : "text/plain; charset=utf-8";
  const isInvalidJson = !file && /\bjson\b/.test(type) && initial !== undefined && !isJson(text);
  const key = target ?? encodeText(name);
  const book = findBook(books, key);
  // The user can avoid a conflict by choosing another name.
  const newer = conflict && isSameKey(conflict.row.keyBytes, key) ? conflict : undefined;
  const base = newer?.row ?? replaces;
  const awaitsConsent = newer?.isAccepted === false;

  async function showNewerVersion(): Promise<void> {
    const { rows } = await listVersions(ledger, key, {}, 1, new AbortController().signal);
    if (rows.length > 0) setConflict({ row: rows[0], isAccepted: false });
    // The rejection is final, and the next attempt is another request.
    setIdempotencyKey(newIdempotencyKey());
  }

  async function put(): Promise<void> {
    const options = {
      ...conditionOn(base),
      idempotencyKey,
      contentType: toDirectType(type || guessedType),
      ...(subject && { subject }),
    };
    const value = file ? new Uint8Array(await file.arrayBuffer()) : text;
    try {
      await verified?.put(key, value, options);
    } catch (error) {
      if (isConflict(error)) await showNewerVersion();
      throw explainFailure(error, base);
    }
    if (!target) location.assign(linkTo({ key }));
  }

  return (
    <ConfirmDialog
      title={replaces ? "Edit the value" : target ? "Put a value" : "New key"}
      action="Save"
      disabled={!verified || book !== undefined || awaitsConsent}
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
      {!target && name !== name.trim() && (
        <Notice tone="warning">
          The key starts or ends with a blank: <UserText text={name} />
        </Notice>
      )}
      {!verified && <NoSignerRefusal />}
      {book && <BookRefusal book={book} />}
      {(hasAdds || (base && isBalance(base))) && <BalanceWarning />}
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
          required={(replaces?.subjectId ?? base?.subjectId) !== undefined}
          value={subject}
          onInput={(event) => setSubject(event.currentTarget.value)}
        />
      </Field>
      {newer && (
        <>
          <NewerVersion row={newer.row} />
          <Checkbox
            label={`Save my draft over version ${newer.row.seq}`}
            checked={newer.isAccepted}
            onChange={(isAccepted) => setConflict({ ...newer, isAccepted })}
          />
        </>
      )}
    </ConfirmDialog>
  );
}

export function DeleteDialog({ row, onClose }: { row: Row; onClose(): void }) {
  const { verified } = useLedger();
  const [idempotencyKey] = useState(newIdempotencyKey);

  async function remove(): Promise<void> {
    try {
      await verified?.delete(row.keyBytes, { ifSeq: row.seq, idempotencyKey });
    } catch (error) {
      throw explainFailure(error, row);
    }
  }

  return (
    <ConfirmDialog
      title="Delete this key?"
      action="Delete"
      danger
      disabled={!verified}
      onConfirm={remove}
      onClose={onClose}
    >
      <p class="mono">
        <UserText text={row.keyBytes} />
      </p>
      <p>The key will have no live version. Its earlier versions remain readable in the history.</p>
      {!verified && <NoSignerRefusal />}
      {isBalance(row) && <BalanceWarning />}
    </ConfirmDialog>
  );
}
