import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Verify } from "../lazy.js";
import { href, useRoute } from "../router.js";
import { Button, Checkbox, ErrorState, Field, Notice, sentence, useAction } from "../ui/index.js";
import { Brand } from "./brand.js";

/** The layout of the screens that come before a session. */
export function Entrance({ title, children }: { title: string; children: ComponentChildren }) {
  useEffect(() => void (document.title = `${title} · Scribe Ledger`), [title]);
  return (
    <main class="entrance">
      <Brand />
      <div class="card stack">
        <h1>{title}</h1>
        {children}
      </div>
    </main>
  );
}

interface Props {
  /** Why the previous session ended. */
  reason?: string;
  signIn(accessKey: string): Promise<void>;
}

/** Asks for an access key. Checking a file needs none. */
export function SignIn(props: Props) {
  const { page, params } = useRoute();
  if (page !== "verify" || String(params)) return <SignInForm {...props} />;
  return (
    <main class="public stack">
      <div class="heading">
        <Brand />
        <a class="button" href={href("")}>
          Sign in
        </a>
      </div>
      <Verify />
    </main>
  );
}

function SignInForm({ reason, signIn }: Props) {
  const input = useRef<HTMLInputElement>(null);
  const [acceptsPlain, setAcceptsPlain] = useState(false);
  const action = useAction(async () => signIn(parseAccessKey(input.current?.value ?? "")));
  useEffect(() => input.current?.focus(), []);

  return (
    <Entrance title="Sign in">
      {reason && <Notice tone="warning">{sentence(reason)}</Notice>}
      <form class="stack" onSubmit={action.run}>
        <Field label="Access key" hint="This tab keeps it until you sign out.">
          {/* Without a name, no form submission can put the key into a URL. */}
          <input ref={input} type="password" autocomplete="off" placeholder="scribe_…" required />
        </Field>
        {!isSecureContext && (
          <Notice tone="warning" title="This connection is not encrypted">
            <p>Anyone on the network can read the key. Use https:// or an SSH tunnel.</p>
            <Checkbox label="Send it anyway" checked={acceptsPlain} onChange={setAcceptsPlain} />
          </Notice>
        )}
        {action.error !== undefined && <ErrorState title="Not signed in" error={action.error} />}
        <Button
          type="submit"
          variant="primary"
          busy={action.isBusy}
          disabled={!isSecureContext && !acceptsPlain}
        >
          Sign in
        </Button>
      </form>
      <p class="muted small">
        An admin creates access keys on the Admin page, or with <code>scribe key add</code>.
      </p>
      <a href={href("verify")}>Check an evidence file without signing in</a>
    </Entrance>
  );
}

function parseAccessKey(text: string): string {
  const key = text.trim();
  if (/^scribe_[a-z2-7]{52}$/i.test(key)) return key;
  throw new Error('invalid access key: expected "scribe_" followed by 52 letters and digits');
}
