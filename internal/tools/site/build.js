// Builds the documentation as a static site: node build.js REPOSITORY COMMANDS_JSON OUTPUT
//
// Eleventy renders the pages, and Pagefind indexes them. Every link is relative, so the site works
// below any path prefix. The pages load nothing from another host.
import { cpSync, existsSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import Eleventy from "@11ty/eleventy";
import { commandPages } from "./commands.js";
import { createResolver, findBrokenLinks, relativeUrl } from "./links.js";
import { createRenderer, splitSections } from "./markdown.js";
import { readManual } from "./manual.js";
import { routePages } from "./routes.js";
import { writeSearchIndex } from "./search.js";

const REPOSITORY_URL = "https://github.com/scribe-ledger/scribe";

/**
 * Deletes an earlier build.
 * @param {string} output
 */
function clearOutput(output) {
  const hasFiles = existsSync(output) && readdirSync(output).length > 0;
  if (hasFiles && !existsSync(join(output, "assets/site.css"))) {
    // A mistyped directory must not be deleted.
    throw new Error(`${output} has files but no earlier site; choose an empty directory`);
  }
  rmSync(output, { recursive: true, force: true });
}

/**
 * @param {string} root The repository.
 * @param {string} commandsFile
 * @param {string} output
 */
async function buildSite(root, commandsFile, output) {
  const { pages, books } = readManual(root, {
    commands: commandPages(JSON.parse(readFileSync(commandsFile, "utf8"))),
    routes: routePages(readFileSync(join(root, "httpapi/openapi.yaml"), "utf8")),
  });
  const links = createResolver(root, pages, REPOSITORY_URL);

  clearOutput(output);
  process.chdir(import.meta.dirname);
  cpSync("assets", join(output, "assets"), { recursive: true });
  cpSync("node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js", join(output, "assets/mermaid.js"));

  const eleventy = new Eleventy("templates", output, {
    quietMode: true,
    configPath: false,
    config(config) {
      config.setLibrary("md", createRenderer(links.resolve));
      config.addFilter("relativeTo", (target, from) => relativeUrl(from, target));
      config.addFilter("sections", splitSections);
      config.addGlobalData("books", books);
      config.addGlobalData("repositoryUrl", REPOSITORY_URL);
      for (const { markdown, ...page } of pages) {
        config.addTemplate(page.source, markdown, {
          ...page,
          permalink: page.url,
          layout: "page.njk",
          // Braces in the manual are text, and not template tags.
          templateEngineOverride: "md",
        });
      }
    },
  });
  await eleventy.write();
  for (const [source, url] of links.images) cpSync(join(root, source), join(output, url));

  await writeSearchIndex(output, pages);
  const broken = [...links.broken, ...findBrokenLinks(output, pages)];
  if (broken.length > 0) throw new Error(`broken links:\n  ${broken.join("\n  ")}`);
}

try {
  const paths = process.argv.slice(2).map((path) => resolve(path));
  if (paths.length !== 3) throw new Error("usage: node build.js REPOSITORY COMMANDS_JSON OUTPUT");
  await buildSite(paths[0], paths[1], paths[2]);
} catch (error) {
  console.error(`site: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}
