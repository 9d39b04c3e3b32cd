import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Button, Command, ConfirmDialog, Dialog, Field } from "../ui/index.js";
import { type AccessKey, KEYS_PATH, generateSecret, pathOf } from "./accesskey.js";
import { NameField } from "./create.js";

const OVERLAPS = { "24h": "In 24 hours", "1h": "In 1 hour", "0s": "Immediately" };

/** Creates the first access key. */
export function Protect({ onClose }: { onClose(): void }) {
  const { request } = useSession();
  const [name, setName] = useState("admin");
  const create = (hash: string) =>
    request(KEYS_PATH, {
      method: "POST",
      body: { name: name.trim(), role: "admin", secret_sha256: hash },
    });
  return (
    <OwnSecretDialog
      title="Protect the ledger?"
      action="Protect the ledger"
      command="scribe key add admin --role admin"
      register={create}
      onClose={onClose}
    >
      <p>
        This creates the first admin key. From then on, every request to any node needs an access
        key, permanently.
      </p>
      <NameField value={name} onInput={setName} />
    </OwnSecretDialog>
  );
}

export function RotateKey(props: {
  accessKey: AccessKey;
  onIssue(key: AccessKey): void;
  onClose(): void;
}) {
  const { accessKey, onIssue, onClose } = props;
  const { identity, request } = useSession();
  const [overlap, setOverlap] = useState("24h");
  const rotate = (hash?: string) =>
    request<AccessKey>(`${pathOf(accessKey)}/rotate`, {
      method: "POST",
      body: { overlap, secret_sha256: hash },
    });
  const dialog = { title: `Rotate ${accessKey.name}?`, action: "Rotate", onClose };
  const fields = (
    <>
      <p>The key gets a new secret, and keeps its name and its rights.</p>
      <Field label="The previous secret stops working">
        <select value={overlap} onChange={(event) => setOverlap(event.currentTarget.value)}>
          {Object.entries(OVERLAPS).map(([value, label]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </Field>
    </>
  );
  return accessKey.name === identity.name ? (
    <OwnSecretDialog {...dialog} command={`scribe key rotate ${accessKey.name}`} register={rotate}>
      {fields}
    </OwnSecretDialog>
  ) : (
    <ConfirmDialog {...dialog} onConfirm={() => rotate().then(onIssue)}>
      {fields}
    </ConfirmDialog>
  );
}

interface OwnSecretProps {
  title: string;
  action: string;
  /** Does the same in a terminal. */
  command: string;
  register(hash: string): Promise<unknown>;
  onClose(): void;
  children: ComponentChildren;
}

/**
 * Confirms a change after which the user needs a new secret. The user saves the secret first, so
 * that neither a lost response nor a closed tab can lock them out.
 */
function OwnSecretDialog({ title, action, command, register, onClose, children }: OwnSecretProps) {
  const { signIn } = useSession();
  const { value } = useLoad(generateSecret, []);
  if (!isSecureContext) {
    return (
      <Dialog title={title} onClose={onClose}>
        <p>
          This connection is not encrypted. Open the console over https:// or on localhost, or run:
        </p>
        <Command text={command} />
        <div class="row end">
          <Button onClick={onClose}>Close</Button>
        </div>
      </Dialog>
    );
  }
  if (!value) return null;
  const confirm = () => register(value.hash).then(() => signIn(value.secret));
  return (
    <ConfirmDialog title={title} action={action} onConfirm={confirm} onClose={onClose}>
      {children}
      <div class="field">
        <strong class="small">Your new secret</strong>
        <Command text={value.secret} label="Copy secret" />
        <small>You need it to sign in, and it is not shown again.</small>
      </div>
      <label class="checkbox">
        <input type="checkbox" required />I have saved the secret
      </label>
    </ConfirmDialog>
  );
}
