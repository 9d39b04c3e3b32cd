// The requests that the administrative calls share.

import type { CallOptions } from "./base/async.js";
import { toByteString, toBytes } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { OutcomeUnknownError, checkArgument } from "./errors.js";
import type { Request, Transport } from "./http/transport.js";
import { type Query, withQuery } from "./http/url.js";
import { JSON_TYPE } from "./operation.js";

/** Sends a request that is safe to retry. */
export async function change(
  transport: Transport,
  request: Request,
  { signal }: CallOptions,
  remedy = "repeat the call",
): Promise<Fields> {
  try {
    const write = { ...request, write: { isBrief: false } };
    return Fields.parse(await transport.send(write, { signal }, (exchange) => exchange.bytes()));
  } catch (error) {
    if (!(error instanceof OutcomeUnknownError)) throw error;
    throw new OutcomeUnknownError(undefined, error.cause, remedy);
  }
}

export function newPost(path: string, members: object): Request {
  const headers = { "content-type": JSON_TYPE };
  return { method: "POST", path, headers, body: toBytes(JSON.stringify(members)) };
}

export function checkName(name: string | undefined): string {
  const isValid = typeof name === "string" && name !== "";
  checkArgument(isValid, "the name of a tenant or an access key must be text that is not empty");
  return name;
}

/** Yields the pages of a list, and follows its cursor. */
export async function* fetchPages(
  transport: Transport,
  route: string,
  query: Query,
  { signal }: CallOptions,
): AsyncGenerator<Fields, void> {
  let cursor = "";
  do {
    const path = withQuery(route, { ...query, cursor: toByteString(cursor) });
    const page = Fields.parse(await transport.get(path, { signal }));
    yield page;
    cursor = page.string("next", "");
  } while (cursor);
}
