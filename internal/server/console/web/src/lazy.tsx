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

export const Browse = lazy("Browse", () => import("./browse/browse.js"));
export const Verify = lazy("Verify", () => import("./verify/verify.js"));
export const Overview = lazy("Overview", () => import("./overview/overview.js"));
export const Storage = lazy("Storage", () => import("./storage/storage.js"));
export const Admin = lazy("Admin", () => import("./admin/admin.js"));

function lazy(title: string, load: () => Promise<{ default: ComponentType }>): ComponentType {
  return function LazyPage() {
    const { value: module, error } = useLoad(load, []);
    if (module) return <module.default />;
    if (!error) return <Loading />;
    // Browsers remember a failed import until the page is reloaded.
    return (
      <>
        <PageHeader title={title} />
        <ErrorState
          title="This page could not be loaded"
          error={error}
          retry={() => location.reload()}
        />
      </>
    );
  };
}
