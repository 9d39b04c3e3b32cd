import type { ComponentChildren } from "preact";
import { UserText } from "../ui/index.js";

/** The prefixes of an access key or a tenant, followed by any notes about them. */
export function Prefixes({ of, children }: { of: string[]; children?: ComponentChildren }) {
  return (
    <div class="row">
      {of.map((prefix) => (
        <code key={prefix} class="prefix">
          <UserText text={prefix} />
        </code>
      ))}
      {children}
    </div>
  );
}
