// Writes the search index, which the browser loads in pieces from the site itself.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as pagefind from "pagefind";
import { splitSections } from "./markdown.js";

/** @param {{ errors: string[] }} response */
function checkResponse({ errors }) {
  if (errors.length > 0) throw new Error(`cannot index the pages: ${errors.join("; ")}`);
}

/**
 * Indexes each section by itself. As a whole, a long page such as the runbook would contain the
 * words of most queries, and rank low for all of them.
 * @param {string} output
 * @param {import("./manual.js").Page[]} pages
 */
export async function writeSearchIndex(output, pages) {
  try {
    const { index, errors } = await pagefind.createIndex();
    if (!index) throw new Error(`cannot create the search index: ${errors.join("; ")}`);

    // The table of contents is in no book.
    for (const page of pages.filter((page) => page.book)) {
      const html = readFileSync(join(output, page.url), "utf8");
      const article = html.slice(html.indexOf("<article>"), html.lastIndexOf("</article>"));
      const sections = splitSections(article);
      for (const { level, id, heading, body } of sections) {
        const url = level === 1 ? page.url : `${page.url}#${id}`;
        const title = level === 1 ? heading : `${sections[0].heading} › ${heading}`;
        const content = `<html lang="en"><body><h1>${title}</h1>${body}</body></html>`;
        checkResponse(await index.addHTMLFile({ url: `/${url}`, content }));
      }
    }
    checkResponse(await index.writeFiles({ outputPath: join(output, "pagefind") }));
  } finally {
    await pagefind.close();
  }
}
