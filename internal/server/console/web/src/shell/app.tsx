import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { Fetch } from "scribe-ledger";
import { ApiError, fetchWithKey, request } from "../api.js";
import { useLoad } from "../load.js";
import { type Identity, type Session, SessionContext } from "../session.js";
import { ErrorState, Loading } from "../ui/index.js";
import { Frame } from "./frame.js";
import { Entrance, SignIn } from "./signin.js";
import { loadKey, storeKey } from "./storedkey.js";

const RETRY_MS = 2000;
const RECHECK_MS = 5000;

type State =
  | { step: "connecting"; error?: unknown }
  | { step: "signed-out"; reason?: string }
  | { step: "signed-in"; session: Session; id: number };

let sessions = 0;

/** Owns the session. */
export function App() {
  const [state, setState] = useState<State>({ step: "connecting" });
  useLayoutEffect(() => {
    if (state.step === "connecting") return;
    storeKey(state.step === "signed-in" ? state.session.fetch.accessKey : undefined);
  }, [state]);

  /** Ends a session, unless another one has replaced it. */
  function end(id: number, reason?: string): void {
    setState((s) => (s.step === "signed-in" && s.id === id ? { step: "signed-out", reason } : s));
  }

  async function signIn(accessKey?: string): Promise<void> {
    const send = fetchWithKey(accessKey);
    const identity = await request<Identity>(send, "/v1/whoami");
    if (identity.protected && !identity.name) return setState({ step: "signed-out" });

    const id = ++sessions;
    const fetch: Fetch = async (url, init) => {
      const response = await send(url, init);
      if (response.status === 401) end(id, describeRejection(identity));
      return response;
    };
    // The SDK needs these to prove the access key's prefixes.
    Object.assign(fetch, accessKey ? { accessKey } : { certificateName: identity.name });
    const session: Session = {
      identity,
      may: (permission) => identity.permissions.includes(permission),
      fetch,
      request: (path, options) => request(fetch, path, options),
      signIn,
      signOut: accessKey ? () => end(id) : undefined,
    };
    setState({ step: "signed-in", session, id });
  }

  useEffect(() => {
    const connect = () =>
      signIn(loadKey()).catch((error: unknown) => {
        if (error instanceof ApiError && error.status === 401) {
          return setState({ step: "signed-out", reason: error.message });
        }
        setState({ step: "connecting", error });
        setTimeout(connect, RETRY_MS);
      });
    void connect();
  }, []);

  // A session also ends on a page that makes no requests.
  async function recheck(signal: AbortSignal): Promise<void> {
    if (state.step !== "signed-in") return;
    const { identity, request } = state.session;
    const now = await request<Identity>("/v1/whoami", { signal });
    if (now.protected && !now.name) end(state.id, describeRejection(identity));
  }
  useLoad(recheck, [state], RECHECK_MS);

  switch (state.step) {
    case "connecting":
      if (!state.error) return <Loading label="Connecting" />;
      return (
        <Entrance title="Connecting">
          <ErrorState title="The node is not ready" error={state.error} />
          <Loading label="Trying again" />
        </Entrance>
      );
    case "signed-out":
      return <SignIn reason={state.reason} signIn={signIn} />;
    case "signed-in":
      return (
        <SessionContext.Provider value={state.session}>
          <Frame key={state.id} />
        </SessionContext.Provider>
      );
  }
}

function describeRejection({ name }: Identity): string {
  return name
    ? `The access key ${name} was revoked or replaced, or it has expired.`
    : "The ledger is now protected.";
}
