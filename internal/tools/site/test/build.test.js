// Builds a small manual, and checks which mistakes fail the build.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";

const REPOSITORY = {
  "commands.json": JSON.stringify({ path: "scribe", long: "" }),
  "httpapi/openapi.yaml": "{info: {}, paths: {}, components: {schemas: {}}}",
  "docs/README.md": "# Contents\n## Manual\n### Guides\n[a](a.md) [b](guides/b.md)\n## Topics\n",
  "docs/a.md": "# A\n## Use `--keys_only`, *now*?\n## Again\n## Again\n",
  "docs/guides/b.md": "# B\n",
  "examples/README.md": "# Examples\n",
};

/**
 * Builds REPOSITORY, after it has appended the additions to their files.
 * @param {import("node:test").TestContext} t
 * @param {Record<string, string>} additions
 */
function build(t, additions) {
  const root = mkdtempSync(join(tmpdir(), "scribe-site-"));
  t.after(() => rmSync(root, { recursive: true }));
  for (const [name, text] of [...Object.entries(REPOSITORY), ...Object.entries(additions)]) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text, { flag: "a" });
  }

  const site = join(root, "site");
  const args = [join(import.meta.dirname, "../build.js"), root, join(root, "commands.json"), site];
  return { site, ...spawnSync(process.execPath, args, { encoding: "utf8" }) };
}

test("links lead to pages with GitHub's anchors, and to source files on GitHub", (t) => {
  const { site, status, stderr } = build(t, {
    "docs/guides/b.md": `<!-- test:sample -->

[1](../a.md#use---keys_only-now) [2](../a.md#again-1) [3](../../examples/README.md#examples) {{ x }}`,
  });
  assert.equal(status, 0, stderr);

  const page = readFileSync(join(site, "guides/b.html"), "utf8");
  assert.match(page, /href="\.\.\/a\.html#use---keys_only-now"/);
  assert.match(page, /href="https:\/\/github\.com\/.*\/blob\/main\/examples\/README\.md#examples"/);
  assert.match(page, /<!-- test:sample -->/);
  assert.match(page, /\{\{ x \}\}/);
});

test("the build fails, and names every broken link", (t) => {
  const links = {
    "[x](../gone.md)": "../gone.md does not exist",
    "[x](../a.md#gone)": "a.html has no anchor #gone",
    "[x](#gone)": "guides/b.html has no anchor #gone",
    "[x](../../gone.go)": "../../gone.go does not exist",
    "[x](../../examples/README.md#gone)": "../../examples/README.md#gone does not exist",
    "![x](gone.png)": "gone.png does not exist",
    "![x](https://other.test/x.png)": "https://other.test/x.png is loaded from another host",
  };
  const { status, stderr } = build(t, { "docs/guides/b.md": Object.keys(links).join("\n") });
  assert.equal(status, 1);
  for (const message of Object.values(links)) {
    assert.ok(stderr.includes(`docs/guides/b.md: ${message}`), `${message} is not in ${stderr}`);
  }
});

test("the build fails if a page is in no book, even if a topic lists it", (t) => {
  const { status, stderr } = build(t, { "docs/new.md": "# New", "docs/README.md": "[x](new.md)" });
  assert.equal(status, 1);
  assert.match(stderr, /no book has docs\/new\.md; add a link/);
});

test("the build does not delete a directory that is not a site", (t) => {
  const { site, status, stderr } = build(t, { "site/notes.txt": "mine" });
  assert.equal(status, 1);
  assert.match(stderr, /has files but no earlier site/);
  assert.ok(existsSync(join(site, "notes.txt")));
});
