// Generates a page for each command and help topic of scribe.
import { joinBlocks, linkPages, section, table } from "./markdown.js";

/**
 * cmd/scribe/app_reference_test.go writes these from cobra's tree.
 * @typedef {Record<"name" | "shorthand" | "value" | "default" | "usage", string>} Flag
 * @typedef {Record<"path" | "group" | "usage" | "short" | "long" | "example", string> &
 *   { aliases: string[] | null, flags: Flag[] | null, commands: Command[] | null }} Command
 */

/** @param {Command} command */
function fileName(command) {
  return `${command.path.replaceAll(" ", "-")}.md`;
}

/**
 * Converts plain text to Markdown, in which flags and variables are code.
 * @param {string} text
 */
function formatText(text) {
  const parts = text.split(/((?<![\w-])--[a-z][a-z0-9-]*|\$[A-Z][A-Z0-9_]+)/);
  const formatted = parts.map((part, i) => {
    const isCode = i % 2 === 1;
    return isCode ? `\`${part}\`` : part.replace(/[\\`*_<>[\]&~]|^#/gm, "\\$&");
  });
  const topic = /(?<=More help: .*)scribe help (\w+)/g;
  return linkPages(formatted.join("")).replace(topic, "[`$&`](scribe-help-$1.md)");
}

/**
 * Returns a code block without the indentation of the help, or nothing for an empty text.
 * @param {string} text
 */
function codeBlock(text) {
  return text && "```text\n" + text.replace(/^ {2}/gm, "").trimEnd() + "\n```";
}

/**
 * Converts a command's description, whose indented lines are aligned for a terminal.
 * @param {string} text
 */
function formatDescription(text) {
  const parts = text.split(/((?:^ .*\n?)+)/m);
  return joinBlocks(parts.map((part, i) => (i % 2 === 1 ? codeBlock(part) : formatText(part))));
}

/** @param {Command} command */
function flagTable(command) {
  const rows = (command.flags ?? []).map((flag) => {
    const long = `\`${`--${flag.name} ${flag.value}`.trim()}\``;
    const names = flag.shorthand ? `\`-${flag.shorthand}\`, ${long}` : long;
    const defaultValue = flag.default && ` (default \`${flag.default}\`)`;
    return [names, formatText(flag.usage) + defaultValue];
  });
  return table(["Flag", "Description"], rows);
}

/** @param {Command[]} commands */
function commandTable(commands) {
  const rows = commands.map((command) => [
    `[\`${command.path}\`](${fileName(command)})`,
    formatText(command.short),
  ]);
  return table(["Command", "Purpose"], rows);
}

/**
 * Returns the commands below a command, each followed by its own.
 * @param {Command} command
 * @returns {Command[]}
 */
function descendants(command) {
  return (command.commands ?? []).flatMap((child) => [child, ...descendants(child)]);
}

/**
 * @param {Command} command
 * @param {Command[]} all
 */
function commandPage(command, all) {
  const aliases = (command.aliases ?? []).map((alias) => `\`${alias}\``).join(", ");
  const parents = all.filter((other) => command.path.startsWith(`${other.path} `));
  const seeAlso = [
    ...parents.map((parent) => `[\`${parent.path}\`](${fileName(parent)})`),
    "the [global flags](README.md#global-flags)",
  ];
  return joinBlocks([
    `# ${command.path}`,
    `${formatText(command.short)}.`,
    codeBlock(command.usage),
    aliases && `Aliases: ${aliases}`,
    formatDescription(command.long),
    section("Examples", codeBlock(command.example)),
    section("Commands", commandTable(descendants(command))),
    section("Flags", flagTable(command)),
    `See also ${seeAlso.join(" and ")}.`,
  ]);
}

/** @param {Command} root */
function indexPage(root) {
  const topics = descendants(root).filter((command) => command.usage === "");
  const commands = [...(root.commands ?? []), ...topics];
  const groups = [...new Set(commands.map((command) => command.group))];
  const groupSections = groups.map((group) => {
    const members = commands.filter((command) => command.group === group);
    return section(group.replace(/:$/, "") || "Other commands", commandTable(members));
  });
  return joinBlocks([
    "# All commands",
    formatDescription(root.long),
    "[Command line](../cli.md) has the rules that all commands share, and the exit statuses.",
    ...groupSections,
    section("Global flags", flagTable(root)),
  ]);
}

/**
 * Returns the index of the commands, and then their pages.
 * @param {Command} root
 */
export function commandPages(root) {
  const folder = "docs/reference/commands";
  const all = descendants(root);
  return [
    { source: `${folder}/README.md`, markdown: indexPage(root) },
    ...all.map((command) => ({
      source: `${folder}/${fileName(command)}`,
      markdown: commandPage(command, all),
    })),
  ];
}
