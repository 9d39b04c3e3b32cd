import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { reportChange } from "./changes.js";
import { Button, useAction } from "./controls.js";
import { ErrorState } from "./states.js";

interface DialogProps {
  title: ComponentChildren;
  /** Called on Escape and on Cancel. It must unmount the dialog. */
  onClose(): void;
  children: ComponentChildren;
}

/** A modal dialog that is open while it is mounted, and then returns the focus to its opener. */
export function Dialog({ title, onClose, children }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog ref={ref} aria-labelledby={id} onCancel={onClose}>
      <div class="stack">
        <h2 id={id}>{title}</h2>
        {children}
      </div>
    </dialog>
  );
}

interface ConfirmProps extends DialogProps {
  /** The label of the confirming button. */
  action: string;
  danger?: boolean;
  /** Set while the action cannot be confirmed yet. */
  disabled?: boolean;
  /** The dialog closes if it succeeds, and otherwise shows the error. */
  onConfirm(): Promise<unknown>;
}

/** Asks before an action. Its children explain the action, and may include form fields. */
export function ConfirmDialog(props: ConfirmProps) {
  const { title, onClose, children } = props;
  const form = useRef<HTMLFormElement>(null);
  const { run, isBusy, error } = useAction(async () => {
    // An action that fails may have taken effect too, as when its response is lost.
    await props.onConfirm().finally(reportChange);
    if (form.current) onClose(); // The user may have closed this dialog and opened another.
  });
  return (
    <Dialog title={title} onClose={onClose}>
      <form ref={form} class="stack" onSubmit={run}>
        {children}
        {error !== undefined && <ErrorState title="The action has failed" error={error} />}
        <div class="row end">
          <Button onClick={onClose}>{isBusy ? "Close" : "Cancel"}</Button>
          <Button
            type="submit"
            variant={props.danger ? "danger" : "primary"}
            busy={isBusy}
            disabled={props.disabled}
          >
            {props.action}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
