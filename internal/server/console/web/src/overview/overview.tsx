import { PageHeader } from "../ui/index.js";

export function Overview() {
  return <PageHeader title="Overview" />;
}
