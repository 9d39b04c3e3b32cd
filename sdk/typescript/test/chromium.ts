import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium } from "playwright-core";

const executablePath =
  process.env.CHROMIUM ??
  (process.env.PATH ?? "")
    .split(delimiter)
    .flatMap((dir) =>
      ["chromium", "chromium-browser", "google-chrome"].map((name) => join(dir, name)),
    )
    .find((path) => existsSync(path));

/** Without Chromium, the tests that need it are skipped, except in CI. */
export const skipsChromium = !executablePath && !process.env.CI;

export function launchChromium(): Promise<Browser> {
  if (!executablePath) throw new Error("Chromium is missing: install it, or set CHROMIUM");
  // No name resolves, except for one that makes a page an insecure context.
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP insecure.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--no-proxy-server",
  ];
  return chromium.launch({ executablePath, args });
}
