import type { ComponentChildren } from "preact";
import { CopyButton } from "./controls.js";
import { Icon, type IconName } from "./icon.js";

export type Tone = "neutral" | "info" | "ok" | "warning" | "danger";

interface Titled {
  title: ComponentChildren;
  description?: ComponentChildren;
  /** Controls beside the title. */
  actions?: ComponentChildren;
}

export function PageHeader({ title, description, actions }: Titled) {
  return (
    <div class="heading page-header">
      <div>
        <h1>{title}</h1>
        {description && <p class="muted">{description}</p>}
      </div>
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

/** A section of a page. A Table that is a direct child extends to its edges. */
export function Card(props: Partial<Titled> & { class?: string; children?: ComponentChildren }) {
  const { title, description, actions, children } = props;
  return (
    <section class={`card stack ${props.class ?? ""}`}>
      {title && (
        <div class="heading">
          <div>
            <h2>{title}</h2>
            {description && <p class="muted">{description}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      {children}
    </section>
  );
}

export function Badge(props: { tone?: Tone; icon?: IconName; children: ComponentChildren }) {
  return (
    <span class={`badge ${props.tone ?? "neutral"}`}>
      {props.icon && <Icon name={props.icon} />}
      {props.children}
    </span>
  );
}

/** A list of labelled values. Those that are undefined are omitted. */
export function Facts({ facts }: { facts: Record<string, ComponentChildren> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).map(
        ([label, value]) =>
          value !== undefined && (
            <div key={label}>
              <dt>{label}</dt>
              <dd>{value}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** The headline figures of a page. */
export function Stats({ stats }: { stats: { label: string; value: string; note: string }[] }) {
  return (
    <dl class="stats">
      {stats.map(({ label, value, note }) => (
        <div key={label} class="card">
          <dt>{label}</dt>
          <dd>
            <strong>{value}</strong> {note}
          </dd>
        </div>
      ))}
    </dl>
  );
}

/** Text to be copied, such as a shell command. */
export function Command({ text, label = "Copy command" }: { text: string; label?: string }) {
  return (
    <div class="command">
      <code>{text}</code>
      <CopyButton text={text} label={label} />
    </div>
  );
}
