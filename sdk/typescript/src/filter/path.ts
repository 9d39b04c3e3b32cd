// The paths that a filter cannot read, which sdk/testdata/paths.json checks.

import type { Json } from "../base/json.js";

export type Path = (string | number)[];

const MAX_SEARCHED_ELEMENTS = 1000;

/**
 * Reports whether a comparison overlooks data at a path, given the field that it has `found` there.
 * `needsScalar` indicates that no list can satisfy the comparison.
 */
export function isUnreadablePath(
  root: Json,
  path: Path,
  found: Json,
  needsScalar: boolean,
): boolean {
  if (found === null) return new PathSearch().canReach(root, path);
  return needsScalar && Array.isArray(found) && found.length > 0;
}

/** One search for a field in the elements of lists, and under names that contain dots. */
class PathSearch {
  private elements = 0;

  /**
   * Reports whether a path can lead to a value other than null. That is assumed for the elements
   * beyond the limit, and for a list within a list.
   */
  canReach(at: Json, path: Path): boolean {
    if (path.length === 0) return at !== null;
    if (at instanceof Map) return this.canReachInObject(at, path);
    if (!Array.isArray(at)) return false;
    if (typeof path[0] === "number") return this.canReach(at[path[0]] ?? null, path.slice(1));
    this.elements += at.length;
    if (this.elements > MAX_SEARCHED_ELEMENTS) return true;
    return at.some((item) => Array.isArray(item) || this.canReach(item, path));
  }

  private canReachInObject(at: Map<string, Json>, path: Path): boolean {
    let name = "";
    for (const [i, step] of path.entries()) {
      name += String(step);
      const member = at.get(name);
      if (member !== undefined && this.canReach(member, path.slice(i + 1))) return true;
      name += ".";
    }
    return false;
  }
}
