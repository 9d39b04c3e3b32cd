import { useEffect, useState } from "preact/hooks";

/** A place in the console, written as `#/page?params`. */
export interface Route {
  page: string;
  params: URLSearchParams;
}

/** Parameters of a route. Those that are undefined or empty are omitted. An array repeats one. */
export type Params = Record<string, string | string[] | undefined>;

export function href(page: string, params: Params = {}): string {
  const present = Object.entries(params).flatMap(([name, value]) =>
    value ? [value].flat().map((item) => [name, item]) : [],
  );
  const query = new URLSearchParams(present).toString().replaceAll("%2F", "/");
  return `#/${page}${query && "?"}${query}`;
}

/** Goes to a route. With `replace`, the browser's history gets no new entry. */
export function navigate(page: string, params?: Params, { replace = false } = {}): void {
  if (replace) location.replace(href(page, params));
  else location.assign(href(page, params));
}

/** Returns the current route, and renders the component again when it changes. */
export function useRoute(): Route {
  const [, setHash] = useState(location.hash);
  useEffect(() => {
    const update = () => setHash(location.hash);
    update();
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  const [, page = "", query] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { page, params: new URLSearchParams(query) };
}
