import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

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

/** Returns the options for Playwright's `chromium.launch`. The console's tests use them too. */
export function launchOptions(): { executablePath: string; args: string[] } {
  if (!executablePath) throw new Error("Chromium is missing: install it, or set CHROMIUM");
  // No name resolves, except for one that makes a page an insecure context.
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP insecure.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--no-proxy-server",
  ];
  return { executablePath, args };
}
