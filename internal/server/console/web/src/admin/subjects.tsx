import { useRef, useState } from "preact/hooks";
import { Button, Card, Checkbox, Field } from "../ui/index.js";
import { Subject } from "./subject.js";
import type { Target } from "./subjectapi.js";
import { SubjectList } from "./subjectlist.js";

/** Looks up a subject, and lists holds, erasures and expiries. No name reaches an address. */
export function Subjects() {
  const [text, setText] = useState("");
  const [tenant, setTenant] = useState("");
  const [isId, setIsId] = useState(false);
  const [opened, setOpened] = useState<{ target: Target; count: number }>();
  const open = (target: Target) => setOpened({ target, count: (opened?.count ?? 0) + 1 });
  const form = useRef<HTMLFormElement>(null);
  const openListed = (target: Target): void => {
    open(target);
    // The subject appears below the form, which on a phone is far above its row.
    form.current?.scrollIntoView({ block: "center" });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    open({
      ...(isId ? { subject_id: text.trim() } : { subject: text }),
      tenant: tenant.trim() || undefined,
    });
  };
  return (
    <Card title="Subjects" description="Erase all values of a person, or block that with a hold.">
      <form
        ref={form}
        class="subject-search"
        onSubmit={submit}
        autocomplete="off"
        spellcheck={false}
      >
        <Field label="Subject">
          <input
            required
            autocapitalize="off"
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </Field>
        <Field label="Owning tenant (optional)">
          <input
            autocapitalize="off"
            value={tenant}
            onInput={(event) => setTenant(event.currentTarget.value)}
          />
        </Field>
        <Button type="submit" icon="search">
          Look up
        </Button>
        <Checkbox label="This is a subject ID" checked={isId} onChange={setIsId} />
      </form>
      {opened && <Subject key={opened.count} target={opened.target} onOpen={openListed} />}
      <SubjectList title="Legal holds" kind="holds" onOpen={openListed} />
      <SubjectList title="Erasures" kind="erasures" onOpen={openListed} />
      <SubjectList title="Expiries" kind="expiries" onOpen={openListed} />
    </Card>
  );
}
