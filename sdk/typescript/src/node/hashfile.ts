// The file of shared hashes: docs/reference/format/trust.md#shared-hashes. It is neither locked nor
// synced, because its content is only a hint.

import { constants } from "node:fs/promises";
import { HASH_NODE_BYTES, type HashLog } from "../proven/store.js";
import { openSibling, resolveTarget } from "./target.js";

const RECENT_BYTES = 2048 * HASH_NODE_BYTES;
const MAX_BYTES = 1 << 20;

/** Returns the hashes beside the trust file with the given name. */
export function hashFile(name: string): HashLog {
  const open = async (flags: number) => openSibling(await resolveTarget(name), ".hashes", flags);
  return {
    async append(nodes) {
      const file = await open(constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND);
      try {
        const { size } = await file.stat();
        const isTorn = size % HASH_NODE_BYTES !== 0;
        // Windows cannot truncate a file through a handle that only appends.
        if (size > MAX_BYTES || isTorn) {
          const emptied = await open(constants.O_WRONLY | constants.O_TRUNC);
          await emptied.close();
        }
        await file.write(nodes.subarray(-RECENT_BYTES));
      } finally {
        await file.close();
      }
    },
    async readRecent() {
      const file = await open(constants.O_RDONLY);
      try {
        const { size } = await file.stat();
        const start = Math.max(0, size - (size % HASH_NODE_BYTES) - RECENT_BYTES);
        const nodes = new Uint8Array(RECENT_BYTES);
        const { bytesRead } = await file.read(nodes, 0, nodes.length, start);
        return nodes.subarray(0, bytesRead);
      } finally {
        await file.close();
      }
    },
  };
}
