import type { ComponentType } from "preact";
import { Admin, Browse, Overview, Storage, Verify } from "./lazy.js";
import type { Permission } from "./session.js";
import type { IconName } from "./ui/index.js";

export interface Page {
  /** The page is at `#/name`. */
  name: string;
  title: string;
  icon: IconName;
  /** The page is shown to roles that have one of these permissions. */
  needs: Permission[];
  component: ComponentType;
}

/** The pages in the order of the navigation. A role starts on the first one that it may use. */
export const PAGES: Page[] = [
  { name: "overview", title: "Overview", icon: "pulse", needs: ["operate"], component: Overview },
  { name: "browse", title: "Browse", icon: "list", needs: ["inspect"], component: Browse },
  {
    name: "verify",
    title: "Verify",
    icon: "shield",
    needs: ["inspect", "operate"],
    component: Verify,
  },
  {
    name: "storage",
    title: "Storage",
    icon: "layers",
    needs: ["operate", "inspect_all"],
    component: Storage,
  },
  {
    name: "admin",
    title: "Admin",
    icon: "sliders",
    needs: ["operate", "provision"],
    component: Admin,
  },
];
