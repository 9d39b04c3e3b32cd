// Reads the pages, and derives the navigation from docs/README.md.
//
// In that file, a second-level heading starts a book, and a third-level heading starts a section.
// A page belongs to the first section that links to it. A README.md in a folder of docs/ adds the
// pages of its folder that it links to.
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { posix } from "node:path";
import { outline } from "./markdown.js";

/**
 * @typedef {object} Draft
 * @property {string} source The path in the repository. A generated page has no such file.
 * @property {string} markdown
 *
 * @typedef {object} Placement
 * @property {string} url The path in the site.
 * @property {string} title
 * @property {string} [book]
 * @property {string} [entry] The URL of the navigation's entry that leads to the page.
 * @property {boolean} [isGenerated]
 *
 * @typedef {Draft & Placement} Page
 * @typedef {{ title: string, entries: { label: string, url: string }[] }} Section
 * @typedef {{ title: string, sections: Section[] }} Book
 */

const CONTENTS = "docs/README.md";
const TOPICS_HEADING = "Topics";
const GENERATED_MARKER = /<!-- site:(\w+) -->/;

/**
 * Returns the path in the site of a file of the repository.
 * @param {string} source
 */
export function siteUrl(source) {
  if (source === CONTENTS) return "index.html";
  const isInDocs = source.startsWith("docs/");
  const path = isInDocs ? source.slice("docs/".length) : `project/${source.toLowerCase()}`;
  return path.replace(/\.md$/, ".html");
}

/**
 * @param {Draft} draft
 * @returns {Page}
 */
function toPage(draft) {
  const title = outline(draft.markdown).find((item) => item.level === 1)?.text ?? draft.source;
  return { ...draft, title, url: siteUrl(draft.source) };
}

/**
 * @param {string} source
 * @param {string} href
 */
function linkedFile(source, href) {
  return posix.join(posix.dirname(source), href.split("#")[0]);
}

/**
 * Returns all pages and the navigation. It throws if a page is missing from the navigation.
 * @param {string} root The repository.
 * @param {Record<string, Draft[]>} generated Groups of generated pages, each with its index first.
 *   A group follows the page that has the comment `<!-- site:GROUP -->`, which becomes a link.
 */
export function readManual(root, generated) {
  /** @param {string} source */
  const read = (source) =>
    toPage({ source, markdown: readFileSync(posix.join(root, source), "utf8") });

  const contents = read(CONTENTS);
  const pages = new Map([[CONTENTS, contents]]);
  /** @type {Book[]} */
  const books = [];

  /**
   * Appends a page to the last section, with the pages that follow it.
   * @param {Page} page
   * @param {string} label
   */
  function addEntry(page, label) {
    const book = books.at(-1);
    const section = book?.sections.at(-1);
    if (!book || !section) return;

    section.entries.push({ label: label[0].toUpperCase() + label.slice(1), url: page.url });
    const placement = { book: book.title, entry: page.url };
    pages.set(page.source, Object.assign(page, placement));

    const marker = GENERATED_MARKER.exec(page.markdown);
    if (marker) {
      const group = generated[marker[1]].map((draft) => ({ ...toPage(draft), isGenerated: true }));
      const [index, ...others] = group;
      const href = posix.relative(posix.dirname(page.source), index.source);
      page.markdown = page.markdown.replace(marker[0], `**[${index.title}](${href})**`);
      addEntry(index, index.title);
      for (const other of others) {
        pages.set(other.source, { ...other, book: book.title, entry: index.url });
      }
    }
  }

  /**
   * @param {string} source
   * @param {string} [label] The default is the page's title.
   */
  function addFile(source, label) {
    // The check of links reports a file that does not exist.
    const isPage = source.endsWith(".md") && existsSync(posix.join(root, source));
    if (!isPage || pages.has(source)) return;

    const page = read(source);
    addEntry(page, label ?? page.title);

    const isFolderIndex = /^docs\/.+\/README\.md$/.test(source);
    if (!isFolderIndex) return;
    for (const { href } of outline(page.markdown)) {
      const file = href && linkedFile(source, href);
      if (file && posix.dirname(file) === posix.dirname(source)) addFile(file);
    }
  }

  for (const { level, text, href } of outline(contents.markdown)) {
    // The index of topics repeats pages, and must not hide that one is missing from its book.
    if (level === 2 && text === TOPICS_HEADING) break;

    if (level === 2) books.push({ title: text, sections: [] });
    if (level === 3) books.at(-1)?.sections.push({ title: text, entries: [] });
    if (href) addFile(linkedFile(CONTENTS, href), text);
  }

  const missing = readdirSync(posix.join(root, "docs"), { recursive: true, encoding: "utf8" })
    .map((name) => `docs/${name}`)
    .filter((source) => source.endsWith(".md") && !pages.has(source));
  if (missing.length > 0) {
    throw new Error(`no book has ${missing.join(", ")}; add a link to a section of ${CONTENTS}`);
  }
  return { pages: [...pages.values()], books };
}
