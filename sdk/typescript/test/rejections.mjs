// Lists the places where the verifier rejects something, but that no test has reached.
//
// Line coverage cannot show them, because a call of `check` runs whether it fails or not. Instead,
// `node rejections.mjs FILE` compares the source with the stacks from recordrejections.mjs.
// docs/internals/testing.md has the rules.
import { readFileSync, readdirSync } from "node:fs";
import { URL } from "node:url";
import ts from "typescript";
import * as errors from "../dist/errors.js";
import { isVerdictClass } from "./recordrejections.mjs";

const CHECKS = ["check", "checkFormat"];
const EXCUSE = "// Unreachable: ";

function parse(path) {
  const text = readFileSync(new URL(`../${path}`, import.meta.url), "utf8");
  return ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
}

function* descendants(node) {
  yield node;
  for (const child of node.getChildren()) yield* descendants(child);
}

/** Returns the names of the checks, the verdicts' classes, and the functions that return a verdict. */
function findRejectingNames(sources) {
  const classes = Object.keys(errors).filter((name) => isVerdictClass(errors[name]));
  const factories = sources
    .flatMap((source) => [...descendants(source)])
    .filter((node) => ts.isFunctionDeclaration(node) && classes.includes(node.type?.getText()))
    .map((node) => node.name.text);
  return new Set([...CHECKS, ...classes, ...factories]);
}

/** Reports whether a call is that of a local variable, which only shares the name of a check. */
function isCallOfLocal(call) {
  const isCallee = ({ name }) => name.getText() === call.expression.getText();
  const declaresCallee = (statement) =>
    ts.isVariableStatement(statement) && statement.declarationList.declarations.some(isCallee);
  return !!ts.findAncestor(
    call,
    (node) => ts.isBlock(node) && node.statements.some(declaresCallee),
  );
}

/** Returns the calls of the given names in a file, in their order. */
function findCalls(source, names) {
  const lineAt = (position) => source.getLineAndCharacterOfPosition(position).line + 1;
  return [...descendants(source)]
    .filter((node) => ts.isCallExpression(node) || ts.isNewExpression(node))
    .filter((node) => names.has(node.expression.getText()) && !isCallOfLocal(node))
    .map((node) => ({
      callee: node.expression.getText(),
      line: lineAt(node.getStart()),
      text: node.getText().replaceAll(/\s+/g, " "),
    }));
}

function isExcused(source, line) {
  const above = source.text.split("\n").slice(0, line - 1);
  const comment = above.slice(above.findLastIndex((text) => !text.trim().startsWith("//")) + 1);
  return comment.some((text) => text.trim().startsWith(EXCUSE));
}

const recorded = new Set(readFileSync(process.argv[2], "utf8").split("\n"));
const sources = readdirSync(new URL("../src", import.meta.url), { recursive: true })
  .filter((file) => file.endsWith(".ts") && !file.endsWith(".d.ts"))
  .sort()
  .map((file) => parse(`src/${file}`));
const names = findRejectingNames(sources);

const counts = { all: 0, excused: 0, untested: 0 };
for (const source of sources) {
  // The tests run the compiled file, which has the same calls on other lines.
  const compiledFile = source.fileName.replace(/^src\/(.*)\.ts$/, "$1.js");
  const compiledCalls = findCalls(parse(`dist/${compiledFile}`), names);

  for (const [i, call] of findCalls(source, names).entries()) {
    counts.all++;
    if (recorded.has(`${compiledFile}:${compiledCalls[i].line} ${call.callee}`)) continue;

    if (isExcused(source, call.line)) {
      counts.excused++;
    } else {
      counts.untested++;
      console.log(`${source.fileName}:${call.line}: ${call.text.slice(0, 160)}`);
    }
  }
}

console.log(
  `TypeScript: ${counts.all} rejections, ${counts.excused} unreachable, ${counts.untested} without a test`,
);
process.exitCode = counts.untested > 0 ? 1 : 0;
