import { useContext, useEffect, useState } from "preact/hooks";
import { fingerprint } from "scribe-ledger";
import { type Loaded, useLoad } from "../load.js";
import { SessionContext } from "../session.js";
import {
  Badge,
  Button,
  Card,
  Command,
  ConfirmDialog,
  ErrorState,
  Facts,
  Field,
  Loading,
  Notice,
  Time,
  plural,
} from "../ui/index.js";
import { type Keys, loadKeys } from "./keys.js";
import { type Pin, forgetPin, isPinLasting, savePin } from "./pin.js";
import { Fingerprint } from "./verdict.js";

/** Shows the pinned key, and lets the user replace or forget it. `checks` counts the page's reads. */
export function PinnedKey({ pin: loaded, checks }: { pin: Loaded<Pin>; checks: number }) {
  const { value: pin, error, reload } = loaded;
  const [dialog, setDialog] = useState<"replace" | "forget">();
  const close = () => setDialog(undefined);
  return (
    <Card
      title="Pinned key"
      description="Compare the fingerprint with one that you got elsewhere, such as from the ledger's operator."
      actions={
        <>
          {pin && <Button onClick={() => setDialog("forget")}>Forget</Button>}
          <Button icon="key" onClick={() => setDialog("replace")}>
            Replace
          </Button>
        </>
      }
    >
      {error !== undefined && <ErrorState title="No key is pinned" error={error} retry={reload} />}
      {!pin && !error && <Loading />}
      {pin && <Details pin={pin} checks={checks} />}
      {dialog === "replace" && <ReplaceDialog onChange={reload} onClose={close} />}
      {dialog === "forget" && pin && (
        <ConfirmDialog
          title="Forget the key and the checkpoint?"
          action="Forget"
          danger
          onConfirm={async () => {
            forgetPin(pin);
            close();
            reload();
          }}
          onClose={close}
        >
          <p>
            This browser will then trust whichever key and history the node presents. Do this only
            if you know that the ledger at this address was replaced or restored.
          </p>
        </ConfirmDialog>
      )}
    </Card>
  );
}

function Details({ pin, checks }: { pin: Pin; checks: number }) {
  const session = useContext(SessionContext);
  const { value: keys, error, reload } = useLoad(() => loadKeys(pin, session), [pin]);
  useEffect(() => {
    if (checks > 0) reload();
  }, [checks]);
  const size = keys?.history.checkpoint?.size;
  return (
    <>
      <div class="pinned">
        <Fingerprint digits={fingerprint(pin.key)} />
      </div>
      <Command text={pin.key} label="Copy the key" />
      <Facts
        facts={{
          Source: pin.isFromUser ? (
            <Badge tone="ok">Entered by you</Badge>
          ) : (
            <Badge tone="warning">Trusted on first use</Badge>
          ),
          "Pinned since": isPinLasting ? (
            <Time value={pin.since} />
          ) : (
            "This page load: storage is blocked"
          ),
          "Remembered checkpoint":
            keys && (size === undefined ? "None yet" : plural(size, "entry", "entries")),
          "Signatures checked by": isSecureContext ? "WebCrypto" : "A JavaScript library",
        }}
      />
      {error !== undefined && <ErrorState title="Nothing can be verified" error={error} />}
      {keys && <Rotations pin={pin} keys={keys} />}
      {!isSecureContext && (
        <Notice tone="warning" title="This page came over plain HTTP">
          It verifies every value, but anyone who can alter the traffic can also alter the page.
        </Notice>
      )}
    </>
  );
}

/** Says which keys have replaced the pinned one, and warns if the node signs with none of them. */
function Rotations({ pin, keys }: { pin: Pin; keys: Keys }) {
  const { history, other, knowsRotations } = keys;
  const isRetired = history.retired.includes(pin.key);
  const successors = history.valid.filter((key) => key !== pin.key);
  return (
    <>
      {successors.length > 0 && (
        <Notice
          tone={isRetired ? "warning" : "info"}
          title={`The pinned key ${isRetired ? "is retired" : "has endorsed a successor"}`}
        >
          <p>
            New proofs carry the chain of rotations, so the pinned key verifies them. The ledger now
            signs with:
          </p>
          {successors.map((key) => (
            <p>
              <Fingerprint digits={fingerprint(key)} />
            </p>
          ))}
        </Notice>
      )}
      {other && (
        <Notice tone={knowsRotations ? "danger" : "warning"} title="The node presents another key">
          <Fingerprint digits={fingerprint(other)} />
          <p>
            {knowsRotations
              ? "No rotation leads from the pinned key to this one. Nothing from this node will verify until you replace the pinned key."
              : "The pinned key may have been retired, or this is another ledger. To find out, open this page with an access key that can read the ledger."}
          </p>
        </Notice>
      )}
    </>
  );
}

function ReplaceDialog({ onChange, onClose }: { onChange(): void; onClose(): void }) {
  const [text, setText] = useState("");
  async function replace(): Promise<void> {
    try {
      fingerprint(text);
    } catch {
      throw new Error("this is not a verifier key: expected one line of the form origin+id+base64");
    }
    savePin(text, true);
    onChange();
  }
  return (
    <ConfirmDialog
      title="Replace the pinned key"
      action="Pin this key"
      onConfirm={replace}
      onClose={onClose}
    >
      <Field
        label="Verifier key"
        hint={
          <>
            The ledger's public key, as <code>scribe checkpoint --verifier-key</code> prints it.
          </>
        }
      >
        <textarea
          class="mono"
          rows={3}
          required
          spellcheck={false}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </Field>
    </ConfirmDialog>
  );
}
