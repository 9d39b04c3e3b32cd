// Renders Markdown as GitHub does, with the same anchors, and writes Markdown for generated pages.
import Slugger from "github-slugger";
import MarkdownIt from "markdown-it";

/** @typedef {import("markdown-it").Token} Token */

const parser = new MarkdownIt({ html: true });

/** @param {Token[]} tokens */
function plainText(tokens) {
  return tokens
    .filter((token) => ["text", "code_inline", "softbreak"].includes(token.type))
    .map((token) => (token.type === "softbreak" ? " " : token.content))
    .join("");
}

/**
 * Returns a page's headings, which have a level and an id, and its links, in order.
 * @param {string} markdown
 */
export function outline(markdown) {
  /** @type {{ text: string, level?: number, id?: string, href?: string }[]} */
  const items = [];
  const slugger = new Slugger();
  const blocks = parser.parse(markdown, {});
  for (const [i, block] of blocks.entries()) {
    if (block.type === "heading_open") {
      const text = plainText(blocks[i + 1].children ?? []);
      items.push({ text, level: Number(block.tag[1]), id: slugger.slug(text) });
    }

    const inlines = block.children ?? [];
    for (const [start, inline] of inlines.entries()) {
      if (inline.type !== "link_open") continue;
      const end = inlines.findIndex((token, j) => j > start && token.type === "link_close");
      items.push({
        text: plainText(inlines.slice(start, end)),
        href: String(inline.attrGet("href") ?? ""),
      });
    }
  }
  return items;
}

/**
 * Returns a renderer whose environment must have the page's `source`.
 * @param {(source: string, href: string, isImage: boolean) => string} resolveLink
 */
export function createRenderer(resolveLink) {
  const renderer = new MarkdownIt({ html: true });

  renderer.core.ruler.push("site", ({ tokens, env }) => {
    const slugger = new Slugger();
    for (const [i, block] of tokens.entries()) {
      if (block.type === "heading_open") {
        block.attrSet("id", slugger.slug(plainText(tokens[i + 1].children ?? [])));
      }
      for (const inline of block.children ?? []) {
        const isImage = inline.type === "image";
        const attribute = isImage ? "src" : "href";
        const href = inline.attrGet(attribute);
        if (href === null) continue;
        inline.attrSet(attribute, resolveLink(String(env.source), String(href), isImage));
      }
    }
  });

  // A wide table scrolls by itself, so that the page does not.
  const { rules } = renderer.renderer;
  rules.table_open = () => '<div class="table" tabindex="0"><table>\n';
  rules.table_close = () => "</table></div>\n";

  const renderFence = rules.fence;
  rules.fence = (tokens, i, ...rest) => {
    if (tokens[i].info !== "mermaid") return renderFence?.(tokens, i, ...rest) ?? "";
    const text = renderer.utils.escapeHtml(tokens[i].content);
    return `<pre class="mermaid" data-pagefind-ignore>${text}</pre>\n`;
  };
  return renderer;
}

/**
 * Splits a rendered page before each heading of the first three levels.
 * @param {string} html
 */
export function splitSections(html) {
  return html.split(/(?=<h[123] id=)/).flatMap((section) => {
    const match = /^<h(\d) id="([^"]*)">(.*?)<\/h\d>(.*)/s.exec(section);
    if (!match) return [];
    const [, level, id, heading, body] = match;
    return { level: Number(level), id, heading: heading.replace(/<[^>]+>/g, ""), body };
  });
}

/**
 * Returns a Markdown table, or nothing if there are no rows. Empty columns are left out.
 * @param {string[]} header
 * @param {string[][]} rows
 */
export function table(header, rows) {
  if (rows.length === 0) return "";
  const columns = [...header.keys()].filter((i) => rows.some((row) => row[i]));
  /** @param {string} cell */
  const escapeCell = (cell) => cell.replaceAll("|", "\\|").replace(/\s+/g, " ");
  return [header, header.map(() => "---"), ...rows]
    .map((row) => `| ${columns.map((i) => escapeCell(row[i])).join(" | ")} |`)
    .join("\n");
}

/**
 * Returns a section, or nothing if its body is empty.
 * @param {string} title
 * @param {string} body
 */
export function section(title, body) {
  return body && `## ${title}\n\n${body}`;
}

/**
 * Joins the blocks that are not empty.
 * @param {(string | false | undefined)[]} blocks
 */
export function joinBlocks(blocks) {
  return blocks.filter(Boolean).join("\n\n");
}

/**
 * Turns the paths of pages into links, for a generated page in a folder of docs/reference.
 * @param {string} markdown
 */
export function linkPages(markdown) {
  return markdown.replace(/(?<![\w/`])docs\/([\w/-]+\.md(#[\w-]+)?)/g, "[$&](../../$1)");
}
