export { useChanges } from "./changes.js";
export { Button, Checkbox, CopyButton, Field, useAction } from "./controls.js";
export { ConfirmDialog, Dialog } from "./dialog.js";
export {
  capitalize,
  formatBytes,
  formatCount,
  formatDuration,
  plural,
  sentence,
} from "./format.js";
export { Icon, type IconName } from "./icon.js";
export { Badge, Card, Command, Facts, PageHeader, Stats, type Tone } from "./layout.js";
export { EmptyState, ErrorState, Loading, Notice } from "./states.js";
export { usePaging } from "./paging.js";
export { type Column, Table, classOf } from "./table.js";
export { Bytes, Time, UserText } from "./text.js";
export { PartialPrefixes, isPartial } from "./partialprefix.js";
