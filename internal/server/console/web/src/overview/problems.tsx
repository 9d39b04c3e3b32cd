import type { Diagnosis, Finding } from "../cluster.js";
import { Badge, Command, Icon, UserText, capitalize, plural } from "../ui/index.js";

const TONES = { notice: "info", warning: "warning", critical: "danger" } as const;

/** Summarizes a diagnosis. Notices do not make a cluster unhealthy. */
export function Verdict({ diagnosis }: { diagnosis: Diagnosis | undefined }) {
  if (!diagnosis) return <Badge>Checking…</Badge>;
  const { status, findings } = diagnosis;
  if (status === "ok" || status === "notice")
    return (
      <Badge tone="ok" icon="ok">
        Healthy
      </Badge>
    );
  const count = findings.filter(({ urgency }) => urgency !== "notice").length;
  return (
    <Badge tone={TONES[status]} icon="alert">
      {plural(count, "problem")}
    </Badge>
  );
}

/** Lists the findings of `scribe doctor`, which the node runs for the console. */
export function Problems({ findings }: { findings: Finding[] }) {
  if (findings.length === 0) return null;
  return (
    <section class="problems" aria-label="Problems">
      {findings.map((finding) => (
        <Problem key={finding.problem} {...finding} />
      ))}
    </section>
  );
}

function Problem({ urgency, problem, evidence, steps, heading, runbook }: Finding) {
  return (
    <details class={`problem ${TONES[urgency]}`} open={urgency !== "notice"}>
      <summary>
        <Icon name={urgency === "notice" ? "info" : "alert"} />
        <strong>{capitalize(problem)}</strong>
        <span>{capitalize(urgency)}</span>
      </summary>
      <div>
        <div>
          <h2>What was found</h2>
          <ul>
            {evidence.map((line) => (
              <li key={line}>
                <UserText text={capitalize(line)} />
              </li>
            ))}
          </ul>
          <p class="muted small">
            See “{heading}” in <code>{runbook.split("#")[0]}</code>.
          </p>
        </div>
        <div>
          <h2>What to do</h2>
          <ol>
            {steps.map((step) => (
              <li key={step.do}>
                {step.do}:
                <Command text={step.command} />
              </li>
            ))}
          </ol>
        </div>
      </div>
    </details>
  );
}
