import { useState } from "preact/hooks";
import { fingerprint } from "scribe-ledger";
import { type Loaded, useLoad } from "../load.js";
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
import {
  type Pin,
  fetchNodeKeys,
  forgetPin,
  isPinLasting,
  rememberedSize,
  savePin,
  trustedKeys,
} from "./pin.js";
import { Fingerprint } from "./verdict.js";

/** Shows the pinned key, and lets the user replace or forget it. */
export function PinnedKey({ pin: loaded, onChange }: { pin: Loaded<Pin>; onChange(): void }) {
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
      {pin && <Details pin={pin} />}
      {dialog === "replace" && <ReplaceDialog onChange={onChange} onClose={close} />}
      {dialog === "forget" && pin && (
        <ConfirmDialog
          title="Forget the key and the checkpoint?"
          action="Forget"
          danger
          onConfirm={async () => {
            forgetPin(pin);
            close();
            onChange();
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

function Details({ pin }: { pin: Pin }) {
  const trusted = trustedKeys(pin);
  const successors = trusted.filter((key) => key !== pin.key);
  const size = rememberedSize(pin);
  const { value: other } = useLoad(
    async (signal) => {
      const keys = await fetchNodeKeys(signal);
      return keys.some((key) => trusted.includes(key)) ? undefined : fingerprint(keys[0]);
    },
    [trusted.join()],
  );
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
            size === undefined ? "None yet" : plural(size, "entry", "entries"),
          "Signatures checked by": isSecureContext ? "WebCrypto" : "A JavaScript library",
        }}
      />
      {successors.map((key) => (
        <Notice tone="info" title="The pinned key has endorsed a successor">
          <Fingerprint digits={fingerprint(key)} />
        </Notice>
      ))}
      {other && (
        <Notice tone="danger" title="The node presents another key">
          <Fingerprint digits={other} />
          <p>
            After a key rotation, the next read in Browse follows it. Otherwise this is another
            ledger, and nothing from it will verify until you replace the pinned key.
          </p>
        </Notice>
      )}
      {!isSecureContext && (
        <Notice tone="warning" title="This page came over plain HTTP">
          It verifies every value, but anyone who can alter the traffic can also alter the page.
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
