import { Notice } from "./states.js";
import { UserText } from "./text.js";

const ENDS_INSIDE_NAME = /[\p{L}\p{N}\p{M}]$/u;

/**
 * Blocks its form until the user confirms each prefix that lacks a separator at its end, like
 * `--partial-prefix`. It is for forms that give the keys of a prefix to somebody.
 */
export function PartialPrefixes({ prefixes }: { prefixes: string[] }) {
  const partial = prefixes.filter((prefix) => ENDS_INSIDE_NAME.test(prefix));
  if (partial.length === 0) return null;
  return (
    <>
      <Notice tone="warning" title="A prefix ends inside a name">
        {partial.map((prefix) => (
          <p>
            <UserText text={prefix} /> also covers keys such as <UserText text={`${prefix}1/`} />.
            To avoid that, end it with its separator, as in <UserText text={`${prefix}/`} />.
          </p>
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
