import type { ComponentChildren } from "preact";
import { Button } from "./controls.js";
import { sentence } from "./format.js";
import { Icon, type IconName } from "./icon.js";
import type { Tone } from "./layout.js";
import { UserText } from "./text.js";

const ICONS = {
  neutral: "info",
  info: "info",
  ok: "ok",
  warning: "alert",
  danger: "alert",
} as const;

/** A message that screen readers announce when it appears. */
export function Notice(props: { tone: Tone; title?: string; children?: ComponentChildren }) {
  const { tone, title, children } = props;
  return (
    <div class={`notice ${tone}`} role={tone === "danger" ? "alert" : "status"}>
      <Icon name={ICONS[tone]} />
      <div>
        {title && <strong>{title}</strong>}
        {children}
      </div>
    </div>
  );
}

export function ErrorState(props: { title: string; error: unknown; retry?: () => void }) {
  const { title, error, retry } = props;
  return (
    <Notice tone="danger" title={title}>
      <p>
        <UserText text={sentence(error instanceof Error ? error.message : String(error))} />
      </p>
      {retry && <Button onClick={retry}>Try again</Button>}
    </Notice>
  );
}

export function EmptyState(props: { icon: IconName; title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon name={props.icon} />
      <strong>{props.title}</strong>
      {props.children}
    </div>
  );
}

export function Loading({ label = "Loading" }: { label?: string }) {
  return (
    <div class="loading" role="status">
      <span class="spinner" />
      {label}…
    </div>
  );
}
