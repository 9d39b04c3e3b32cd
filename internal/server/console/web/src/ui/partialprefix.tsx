import { Notice } from "./states.js";
import { UserText } from "./text.js";

const ENDS_INSIDE_NAME = /[\p{L}\p{N}\p{M}]$/u;
// A control character at an end, other than a blank, which an access key cannot have there.
const HAS_CONTROL_END = /^(?!\s)\p{Cc}|(?!\s)\p{Cc}$/u;

/** Reports whether `PartialPrefixes` asks about a prefix, so that a submitted form confirms it. */
export function isPartial(prefix: string): boolean {
  return prefix === "" || ENDS_INSIDE_NAME.test(prefix) || HAS_CONTROL_END.test(prefix);
}

function Risk({ prefix }: { prefix: string }) {
  if (prefix === "") return <p>Without a prefix, the file has all keys.</p>;
  if (HAS_CONTROL_END.test(prefix))
    return (
      <p>
        <UserText text={prefix} /> covers only keys with the control character at its end.
      </p>
    );
  return (
    <p>
      <UserText text={prefix} /> also covers keys such as <UserText text={`${prefix}1/`} />. To
      avoid that, end it with its separator, as in <UserText text={`${prefix}/`} />.
    </p>
  );
}

/**
 * Blocks its form until the user confirms each prefix for which the node demands `partial_prefix`.
 * It is for forms that give the keys of a prefix to somebody.
 */
export function PartialPrefixes({ prefixes }: { prefixes: string[] }) {
  const partial = prefixes.filter(isPartial);
  if (partial.length === 0) return null;
  return (
    <>
      <Notice tone="warning" title="The prefix may select the wrong keys">
        {partial.map((prefix) => (
          <Risk prefix={prefix} />
        ))}
      </Notice>
      {/* The key clears the confirmation when the prefixes change. */}
      <label class="checkbox" key={partial.join("\n")}>
        <input type="checkbox" required />
        Include those keys
      </label>
    </>
  );
}
