import { appendFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { resolve } from "node:path";

/** Returns an `answerLog` in a file, which processes can share, and which can be rotated. */
export function answerFile(path: string): (line: string) => Promise<void> {
  const name = resolve(path);
  // A write must not be the first call to find that the file is unusable.
  appendFileSync(name, "", { mode: 0o600 });
  return async (line) => {
    // appendFile would split a long line into several writes.
    const file = await open(name, "a", 0o600);
    const { bytesWritten } = await file.write(line).finally(() => file.close());
    if (bytesWritten !== Buffer.byteLength(line)) throw new Error(`short write to ${name}`);
  };
}
