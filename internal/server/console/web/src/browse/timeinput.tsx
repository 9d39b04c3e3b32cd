import { useRef } from "preact/hooks";
import { Button } from "../ui/index.js";

const DATE = /^\d{4}-\d\d-\d\d/;

interface Props {
  value: string;
  onInput(event: { currentTarget: { value: string } }): void;
  placeholder?: string;
  disabled?: boolean;
}

/**
 * A text input with the browser's date picker. A native input alone would not accept a pasted time,
 * a zone or a seq. Picking a date keeps the time of day that was typed.
 */
export function TimeInput(props: Props) {
  const { value, disabled } = props;
  const picker = useRef<HTMLInputElement>(null);
  const date = DATE.exec(value)?.[0] ?? "";
  const open = (): void => picker.current?.showPicker();

  function pick(picked: string): void {
    const timeOfDay = date && picked ? value.slice(date.length) : "";
    props.onInput({ currentTarget: { value: picked + timeOfDay } });
  }

  return (
    <div class="time-input">
      <input placeholder="YYYY-MM-DD hh:mm (UTC)" {...props} />
      <Button
        variant="quiet"
        icon="calendar"
        aria-label="Pick a date"
        disabled={disabled}
        onClick={open}
      />
      {/* It covers the button invisibly, because some phones open a picker only on a touch. */}
      <input
        ref={picker}
        type="date"
        tabIndex={-1}
        aria-hidden
        disabled={disabled}
        value={date}
        onClick={open}
        onInput={(event) => pick(event.currentTarget.value)}
      />
    </div>
  );
}
