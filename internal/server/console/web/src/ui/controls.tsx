import { type ComponentChildren, type ComponentProps, type VNode, cloneElement } from "preact";
import { useId, useState } from "preact/hooks";
import { Icon, type IconName } from "./icon.js";

type ButtonProps = ComponentProps<"button"> & {
  variant?: "primary" | "danger" | "quiet";
  icon?: IconName;
  /** Shows progress. Unlike `disabled`, it keeps the focus on the button. */
  busy?: boolean;
};

export function Button({ variant, icon, busy, children, ...rest }: ButtonProps) {
  return (
    <button type="button" class={`button ${variant ?? ""}`} aria-disabled={busy} {...rest}>
      {busy ? <span class="spinner" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** Copies text. It is absent on plain HTTP, where browsers withhold the clipboard. */
export function CopyButton({ text, label }: { text: string; label: string }) {
  const [copied, setCopied] = useState<string>();
  if (!isSecureContext) return null;
  const name = copied === text ? "Copied" : label;
  return (
    <Button
      variant="quiet"
      icon={copied === text ? "check" : "copy"}
      aria-label={name}
      title={name}
      onClick={() => navigator.clipboard.writeText(text).then(() => setCopied(text), console.warn)}
      onBlur={() => setCopied(undefined)}
    />
  );
}

/** Labels its child, which is an input, a select or a textarea. */
export function Field(props: { label: string; hint?: ComponentChildren; children: VNode }) {
  const { label, hint, children } = props;
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {cloneElement(children, { id, "aria-describedby": hint ? `${id}-hint` : undefined })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

export function Checkbox(props: {
  label: ComponentChildren;
  checked: boolean;
  onChange(on: boolean): void;
}) {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={props.checked}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      {props.label}
    </label>
  );
}

/** Tracks an action that a user starts. `run` handles a click or a submission, one at a time. */
export function useAction(action: () => Promise<unknown>) {
  const [state, setState] = useState<{ isBusy: boolean; error?: unknown }>({ isBusy: false });
  async function run(event?: Event): Promise<void> {
    event?.preventDefault();
    if (state.isBusy) return;
    state.isBusy = true; // A second event can arrive before the next render.
    setState({ isBusy: true });
    try {
      await action();
      setState({ isBusy: false });
    } catch (error) {
      setState({ isBusy: false, error });
    }
  }
  return { ...state, run };
}
