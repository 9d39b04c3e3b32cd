import { type ComponentChildren, createContext } from "preact";
import { useContext, useMemo, useState } from "preact/hooks";
import { Client, ServerError, UnprovableError } from "scribe-ledger";
import { ENDPOINT } from "../api.js";
import { type Loaded, useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Button, Loading, Notice } from "../ui/index.js";
import { type Pin, trustStore, usePin } from "./pin.js";
import { Failure } from "./verdict.js";

/** The SDK clients of a session. Only results of `verified` may be shown as verified. */
export interface Ledger {
  pin: Pin;
  plain: Client;
  /** Absent while no member can sign. */
  verified?: Client;
  mayReadValues: boolean;
  /** Whether the access key may read the record of every entry. */
  mayProveFeeds: boolean;
  /** The functions that receive the node's hints about queries. */
  hintListeners: Set<(text: string) => void>;
  /** Continues without verification if `error` says that no member can sign. */
  report(error: unknown): void;
}

const LedgerContext = createContext<Ledger | undefined>(undefined);

/** Pins the ledger's key if there is no pin yet, and then renders its children. */
export function LedgerProvider({ children }: { children: ComponentChildren }) {
  const { fetch, may } = useSession();
  const [isSigned, setIsSigned] = useState(true);
  const { value: pin, error, reload } = usePin();
  const ledger = useMemo((): Ledger | undefined => {
    if (!pin) return undefined;
    const hintListeners: Ledger["hintListeners"] = new Set();
    const onHint = (text: string) => hintListeners.forEach((listener) => listener(text));
    const options = { fetch, attempts: 3, onHint };
    const trusting = { ...options, verify: pin.key, trust: trustStore(pin) };
    return {
      pin,
      plain: new Client(ENDPOINT, options),
      verified: isSigned ? new Client(ENDPOINT, trusting) : undefined,
      mayReadValues: may("read"),
      mayProveFeeds: may("inspect_all"),
      hintListeners,
      report: (error) => lacksSigner(error) && setIsSigned(false),
    };
  }, [pin, isSigned]);

  if (error) return <Failure title="No key could be pinned" error={error} retry={reload} />;
  if (!ledger) return <Loading />;
  return (
    <LedgerContext.Provider value={ledger}>
      {!isSigned && (
        <Notice tone="warning" title="Nothing here is verified">
          <p>
            The node reports that no member can sign a checkpoint, so everything below is only its
            claim. Start a member that holds the signing key; <code>scribe doctor</code> says which.
          </p>
          <Button onClick={() => setIsSigned(true)}>Try to verify again</Button>
        </Notice>
      )}
      {children}
    </LedgerContext.Provider>
  );
}

export function useLedger(): Ledger {
  return useContext(LedgerContext) as Ledger; // It is used only inside a provider.
}

/** Reports whether the completeness of the results that were read rests on a member's signature. */
export function useSignedAnswers(): boolean {
  return useLedger().verified?.usesSignedAnswers ?? false;
}

/** Is like `useLoad` for a read of the ledger, but keeps no earlier result after a failure. */
export function useRead<T>(
  read: (ledger: Ledger, signal: AbortSignal) => Promise<T>,
  inputs: unknown[],
): Loaded<T> {
  const ledger = useLedger();
  const loaded = useLoad(
    (signal) =>
      read(ledger, signal).catch((error: unknown) => {
        ledger.report(error);
        throw error;
      }),
    [ledger, ...inputs],
  );
  return loaded.error ? { ...loaded, value: undefined } : loaded;
}

export function lacksSigner(error: unknown): boolean {
  return codeOf(error) === "no_signer";
}

/**
 * Reports whether a proof of a list failed although single entries can be proven. An access key with
 * prefixes gets none from an archive, and an archive has none for its last segment.
 */
export function lacksListProof(ledger: Ledger, error: unknown): boolean {
  return error instanceof UnprovableError ? !ledger.mayProveFeeds : codeOf(error) === "not_ready";
}

function codeOf(error: unknown): string | undefined {
  if (error instanceof ServerError) return error.code;
  return error instanceof Error ? codeOf(error.cause) : undefined;
}
