// Rewrites the links of the Markdown files for the site, and finds the broken ones.
import { existsSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { siteUrl } from "./manual.js";
import { outline } from "./markdown.js";

/** @typedef {import("./manual.js").Page} Page */

const HAS_SCHEME = /^[a-z]+:/;

/**
 * Returns the link from one path of the site to another.
 * @param {string} from
 * @param {string} to
 */
export function relativeUrl(from, to) {
  return posix.relative(posix.dirname(`/${from}`), `/${to}`);
}

/**
 * Returns `resolve`, which leads a link to its page of the site, or else to its file on GitHub. It
 * collects the `images` to copy, and the `broken` links to files outside the site.
 * @param {string} root
 * @param {Page[]} pages
 * @param {string} repositoryUrl
 */
export function createResolver(root, pages, repositoryUrl) {
  const sources = new Set(pages.map((page) => page.source));
  /** @type {Map<string, string>} */
  const images = new Map();
  /** @type {Set<string>} */
  const broken = new Set();

  /**
   * Reports whether a file of the repository exists and, if it is Markdown, has the anchor.
   * @param {string} file
   * @param {string | undefined} anchor
   */
  function isInRepository(file, anchor) {
    const path = posix.join(root, file);
    if (file.startsWith("../") || !existsSync(path)) return false;
    if (!anchor || !file.endsWith(".md")) return true;
    return outline(readFileSync(path, "utf8")).some((item) => item.id === anchor);
  }

  /**
   * @param {string} source
   * @param {string} href
   * @param {boolean} isImage
   */
  function resolve(source, href, isImage) {
    if (HAS_SCHEME.test(href) || href.startsWith("#")) return href;

    const [path, anchor] = href.split("#");
    const file = posix.join(posix.dirname(source), decodeURI(path));
    const fragment = anchor ? `#${anchor}` : "";
    const inSite = relativeUrl(siteUrl(source), siteUrl(file)) + fragment;
    if (sources.has(file)) return inSite;

    if (!isInRepository(file, anchor)) {
      broken.add(`${source}: ${href} does not exist`);
    } else if (isImage) {
      images.set(file, siteUrl(file));
      return inSite;
    }
    // GitHub redirects this address if the file is a directory.
    return `${repositoryUrl}/blob/main/${file}${fragment}`;
  }

  return { resolve, images, broken };
}

/**
 * Describes each link of the built pages whose file or anchor is missing, and each image or script
 * that another host would serve.
 * @param {string} output
 * @param {Page[]} pages
 */
export function findBrokenLinks(output, pages) {
  const built = pages.map((page) => {
    const html = readFileSync(posix.join(output, page.url), "utf8");
    const ids = new Set(Array.from(html.matchAll(/ id="([^"]*)"/g), (match) => match[1]));
    return { ...page, html, ids };
  });
  const idsByUrl = new Map(built.map((page) => [page.url, page.ids]));

  const broken = [];
  for (const { source, url, html } of built) {
    for (const [, attribute, href] of html.matchAll(/ (href|src)="([^"]*)"/g)) {
      if (HAS_SCHEME.test(href)) {
        if (attribute === "src") broken.push(`${source}: ${href} is loaded from another host`);
        continue;
      }

      const [path, anchor] = decodeURI(href).split("#");
      const target = path ? posix.join(posix.dirname(url), path) : url;
      const ids = idsByUrl.get(target);
      if (!ids && !existsSync(posix.join(output, target))) {
        broken.push(`${source}: ${href} does not exist`);
      } else if (anchor && !ids?.has(anchor)) {
        broken.push(`${source}: ${target} has no anchor #${anchor}`);
      }
    }
  }
  return broken;
}
