// The pages are loaded on first use, which keeps the first view small.

import "./admin/admin.css";
import "./browse/browse.css";
import "./browse/viewer.css";
import "./verify/verify.css";
import "./overview/overview.css";
import "uplot/dist/uPlot.min.css";
import "./storage/storage.css";
import type { ComponentType } from "preact";
import { useLoad } from "./load.js";
import { ErrorState, Loading, PageHeader } from "./ui/index.js";

export const Verify = lazy("Verify", () => import("./verify/verify.js"));
export const Overview = lazy("Overview", () => import("./overview/overview.js"));
export const Storage = lazy("Storage", () => import("./storage/storage.js"));
export const Admin = lazy("Admin", () => import("./admin/admin.js"));

// The lists and a single key need different code, so each is loaded without the other.
const BrowseFrame = lazy("Browse", () => import("./browse/browse.js"));
const Lists = lazy("", () => import("./browse/lists.js"));
const KeyView = lazy("", () => import("./browse/key.js"));

export function Browse() {
  return <BrowseFrame Lists={Lists} KeyView={KeyView} />;
}

/** Returns a component that loads its code on first use. A part of a page has no title. */
function lazy<Props extends object>(
  title: string,
  load: () => Promise<{ default: ComponentType<Props> }>,
): ComponentType<Props> {
  return function LazyPage(props: Props) {
    const { value: module, error } = useLoad(load, []);
    if (module) return <module.default {...props} />;
    if (!error) return <Loading />;
    // Browsers remember a failed import until the page is reloaded.
    return (
      <>
        {title && <PageHeader title={title} />}
        <ErrorState
          title="This page could not be loaded"
          error={error}
          retry={() => location.reload()}
        />
      </>
    );
  };
}
