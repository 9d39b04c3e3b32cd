// Generates a page for each route of openapi.yaml, and a page of the schemas.
import { slug } from "github-slugger";
import { parse } from "yaml";
import { joinBlocks, linkPages, section, table } from "./markdown.js";

/**
 * @typedef {object} Schema
 * @property {string} [$ref]
 * @property {string} [type]
 * @property {string} [format]
 * @property {string} [description]
 * @property {boolean} [nullable]
 * @property {unknown[]} [enum]
 * @property {string[]} [required]
 * @property {Schema} [items]
 * @property {Record<string, Schema>} [properties]
 * @property {Schema | boolean} [additionalProperties]
 * @property {Schema[]} [oneOf]
 * @property {Schema[]} [anyOf]
 * @property {Schema[]} [allOf]
 *
 * @typedef {object} Part A parameter, a header, a request body or a response.
 * @property {string} [$ref]
 * @property {string} [name]
 * @property {string} [in]
 * @property {string} [description]
 * @property {boolean} [required]
 * @property {Schema} [schema]
 * @property {Record<string, Part>} [headers]
 * @property {Record<string, { schema?: Schema }>} [content]
 *
 * @typedef {object} Operation
 * @property {string} operationId
 * @property {string} summary
 * @property {string} [description]
 * @property {unknown[]} [security]
 * @property {Part[]} [parameters]
 * @property {Part} [requestBody]
 * @property {Record<string, Part>} responses
 *
 * @typedef {object} Spec
 * @property {{ description: string }} info
 * @property {Record<string, Record<string, Operation>>} paths
 * @property {Record<string, Record<string, Part>> & { schemas: Record<string, Schema> }} components
 *
 * @typedef {Operation & { name: string, path: string, file: string }} Route
 */

const CONSTRAINTS = {
  default: "default",
  minimum: "at least",
  maximum: "at most",
  minLength: "length at least",
  maxLength: "length at most",
  minItems: "items at least",
  maxItems: "items at most",
  pattern: "matches",
};

/** The index lists a route under the first of these groups whose pattern matches its path. */
const GROUPS = Object.entries({
  "Keys and values": /^\/(\{key\}|v1\/(kv|erasable|batch|stream|idempotency|get)\b)/,
  "Lists, watches and indexes": /^\/v1\/(history|range|entries|watch|index|admin\/indexes)\b/,
  "Proofs and checkpoints": /^\/(verify|checkpoint|tile|v1\/(proof|audits|admin\/signing))\b/,
  "Subjects and the key store": /^\/v1\/(admin\/)?(subjects|keystore)\b/,
  "Access keys and tenants": /^\/v1\/(whoami|admin\/(keys|tenants|expiry))\b/,
  "Storage and recovery": /^\/v1\/(manifest|segments|admin\/(?!debug))/,
  Cluster: /^\/cluster\//,
  "Monitoring and discovery": /^/,
});

/**
 * Formats a description, which is Markdown in which angle brackets are text.
 * @param {string} [description]
 */
function formatText(description = "") {
  return linkPages(description.replace(/`[^`]*`|</g, (text) => (text === "<" ? "&lt;" : text)));
}

/**
 * Describes a schema's type and constraints in a line.
 * @param {Schema} [schema]
 * @returns {string}
 */
function formatType(schema = {}) {
  if (schema.$ref) {
    const name = schema.$ref.replace(/.*\//, "");
    return `[${name}](schemas.md#${slug(name)})`;
  }

  const alternatives = schema.oneOf ?? schema.anyOf;
  let type = schema.format ?? schema.type ?? "any";
  if (alternatives) type = alternatives.map(formatType).join(" or ");
  if (schema.allOf) type = schema.allOf.map(formatType).join(" and ");
  if (schema.enum) type = schema.enum.map((value) => `\`${value}\``).join(", ");
  if (schema.items) type = `array of ${formatType(schema.items)}`;
  if (typeof schema.additionalProperties === "object") {
    type = `map of ${formatType(schema.additionalProperties)}`;
  }
  if (schema.nullable) type += " or null";

  const values = new Map(Object.entries(schema));
  const constraints = Object.entries(CONSTRAINTS)
    .filter(([keyword]) => values.has(keyword))
    .map(([keyword, label]) => `${label} \`${values.get(keyword)}\``);
  return [type, ...constraints].join("; ");
}

/**
 * Returns a row for each field of a schema, including those of nested objects without a name.
 * @param {Schema} schema
 * @param {string} prefix
 * @returns {string[][]}
 */
function fieldRows(schema, prefix) {
  const fields = Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const label = `\`${prefix}${name}\`${schema.required?.includes(name) ? " (required)" : ""}`;
    const row = [label, formatType(field), formatText(field.description)];
    return [row, ...fieldRows(field, `${prefix}${name}.`)];
  });

  const { items, additionalProperties, oneOf = [], anyOf = [], allOf = [] } = schema;
  const isMap = typeof additionalProperties === "object";
  return [
    ...fields,
    ...(items ? fieldRows(items, prefix.replace(/\.?$/, "[].")) : []),
    ...(isMap ? fieldRows(additionalProperties, `${prefix}*.`) : []),
    ...[...oneOf, ...anyOf, ...allOf].flatMap((part) => fieldRows(part, prefix)),
  ];
}

/** @param {Schema} schema */
function fieldTable(schema) {
  return table(["Field", "Type", "Description"], fieldRows(schema, ""));
}

/**
 * Returns the component that a part refers to, or else the part itself.
 * @param {Spec} spec
 * @param {Part} part
 */
function dereference(spec, part) {
  if (!part.$ref) return part;
  const [kind, name] = part.$ref.split("/").slice(-2);
  return spec.components[kind][name];
}

/**
 * Describes a request body or a response. It shows the fields of the body's own schema in place.
 * @param {Spec} spec
 * @param {Part} reference
 * @param {boolean} showsFields
 */
function formatMessage(spec, reference, showsFields) {
  const { description, content = {}, headers = {} } = dereference(spec, reference);
  const bodies = Object.entries(content).flatMap(([mediaType, { schema = {} }]) => {
    const named = schema.$ref ? spec.components.schemas[schema.$ref.replace(/.*\//, "")] : {};
    const fields = [fieldTable(schema), formatText(named.description), fieldTable(named)];
    return [`\`${mediaType}\`: ${formatType(schema)}`, ...(showsFields ? fields : [])];
  });
  const headerRows = Object.entries(headers).map(([name, header]) => {
    const { schema, description } = dereference(spec, header);
    return [`\`${name}\``, formatType(schema), formatText(description)];
  });
  return joinBlocks([
    formatText(description),
    ...bodies,
    showsFields && table(["Header", "Type", "Description"], headerRows),
  ]);
}

/**
 * @param {Spec} spec
 * @param {Route} route
 */
function routePage(spec, route) {
  const parameterRows = (route.parameters ?? []).map((reference) => {
    const parameter = dereference(spec, reference);
    return [
      `\`${parameter.name}\`${parameter.required ? " (required)" : ""}`,
      parameter.in ?? "",
      formatType(parameter.schema),
      formatText(parameter.description),
    ];
  });
  const responses = Object.entries(route.responses).map(([status, response]) => {
    if (status !== "default") {
      return section(`Response ${status}`, formatMessage(spec, response, true));
    }
    // All routes share this response, so each page only summarizes it.
    const codes = "See the [error codes](../api.md#errors).";
    return section("Errors", joinBlocks([formatMessage(spec, response, false), codes]));
  });

  const isPublic = route.security?.length === 0;
  const roles = "[roles](../api.md#authentication-and-authorization)";
  return joinBlocks([
    `# ${route.name}`,
    `${formatText(route.summary)}.`,
    formatText(route.description),
    isPublic ? "This route needs no credentials." : `See which ${roles} can use this route.`,
    section("Parameters", table(["Name", "In", "Type", "Description"], parameterRows)),
    route.requestBody && section("Request body", formatMessage(spec, route.requestBody, true)),
    ...responses,
  ]);
}

/**
 * @param {Spec} spec
 * @param {Route[]} routes
 */
function indexPage(spec, routes) {
  /** @param {Route} route */
  const groupOf = (route) => GROUPS.find(([, pattern]) => pattern.test(route.path))?.[0];
  const groupSections = GROUPS.map(([title]) => {
    const rows = routes
      .filter((route) => groupOf(route) === title)
      .map((route) => [`[\`${route.name}\`](${route.file})`, formatText(route.summary)]);
    return section(title, table(["Route", "Purpose"], rows));
  });
  return joinBlocks([
    "# All routes",
    formatText(spec.info.description),
    "[HTTP API](../api.md) has the rules that routes share. [Schemas](schemas.md) has the bodies.",
    ...groupSections,
  ]);
}

/** @param {Spec} spec */
function schemasPage(spec) {
  const sections = Object.entries(spec.components.schemas)
    .sort(([a], [b]) => a.localeCompare(b, "en"))
    .map(([name, schema]) => {
      const type = `Type: ${formatType(schema)}`;
      return section(name, joinBlocks([formatText(schema.description), type, fieldTable(schema)]));
    });
  return joinBlocks(["# Schemas", "The [routes](README.md) use these types.", ...sections]);
}

/**
 * Returns the index of the routes, and then the other pages.
 * @param {string} yaml
 */
export function routePages(yaml) {
  /** @type {Spec} */
  const spec = parse(yaml);
  const routes = Object.entries(spec.paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => ({
      ...operation,
      path,
      name: `${method.toUpperCase()} ${path}`,
      // The method keeps the operation "index" from becoming the folder's default page.
      file: `${method}-${operation.operationId}.md`,
    })),
  );

  const folder = "docs/reference/routes";
  return [
    { source: `${folder}/README.md`, markdown: indexPage(spec, routes) },
    { source: `${folder}/schemas.md`, markdown: schemasPage(spec) },
    ...routes.map((route) => ({
      source: `${folder}/${route.file}`,
      markdown: routePage(spec, route),
    })),
  ];
}
