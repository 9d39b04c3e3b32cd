import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { PAGES, type Page } from "../pages.js";
import { href, useRoute } from "../router.js";
import { useSession } from "../session.js";
import { Button, EmptyState, ErrorState, Icon, PageHeader } from "../ui/index.js";
import { Brand } from "./brand.js";

/** The navigation and the current page. */
export function Frame() {
  const session = useSession();
  const route = useRoute();
  const main = useRef<HTMLElement>(null);
  const allowed = PAGES.filter(({ needs }) => needs.some(session.may));
  const page = route.page ? allowed.find(({ name }) => name === route.page) : allowed[0];

  const shown = useRef(page);
  useEffect(() => {
    document.title = `${page?.title ?? "No such page"} · Scribe Ledger`;
    if (shown.current === page) return;
    shown.current = page;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [page]);

  return (
    <div class="frame">
      <header class="sidebar">
        <button class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <Brand />
        <nav aria-label="Pages">
          {allowed.map(({ name, title, icon }) => (
            <a key={name} href={href(name)} aria-current={name === page?.name ? "page" : undefined}>
              <Icon name={icon} />
              {title}
            </a>
          ))}
        </nav>
        <Account />
      </header>
      <main ref={main} tabIndex={-1} class="stack">
        {page && <Guarded key={page.name} page={page} />}
        {!page && (allowed.length > 0 ? <Missing name={route.page} /> : <NoPages />)}
      </main>
    </div>
  );
}

function Account() {
  const { identity, signOut } = useSession();
  return (
    <div class="account">
      <Icon name={identity.protected ? "user" : "unlock"} />
      <div>
        <strong>{identity.name ?? "Open ledger"}</strong>
        <span>{identity.role ?? "No access keys"}</span>
      </div>
      {signOut && (
        <button onClick={signOut} aria-label="Sign out" title="Sign out">
          <Icon name="exit" />
        </button>
      )}
    </div>
  );
}

/** Keeps the navigation usable if a page throws while it renders. */
function Guarded({ page }: { page: Page }) {
  const [error, reset] = useErrorBoundary(reportError) as [unknown, () => void];
  if (!error) return <page.component />;
  return (
    <>
      <PageHeader title={page.title} />
      <ErrorState title="This page has failed" error={error} retry={reset} />
    </>
  );
}

function NoPages() {
  const { role } = useSession().identity;
  return (
    <>
      <PageHeader title="No pages" />
      <EmptyState icon="lock" title={`The role ${role} cannot use the console`}>
        Sign in with an access key that has another role.
      </EmptyState>
    </>
  );
}

function Missing({ name }: { name: string }) {
  const { role } = useSession().identity;
  const page = PAGES.find((page) => page.name === name);
  return (
    <>
      <PageHeader title={page?.title ?? "No such page"} />
      <EmptyState
        icon={page ? "lock" : "search"}
        title={page ? `The role ${role} cannot use this page` : "This address leads nowhere"}
      >
        <Button onClick={() => location.assign(href(""))}>Go to the start page</Button>
      </EmptyState>
    </>
  );
}
