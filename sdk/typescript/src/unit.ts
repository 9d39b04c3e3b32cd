// The unit of an account: docs/reference/format/accounts.md#units.

import type { ByteString } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { textOf } from "./base/omitted.js";
import { ProtocolError } from "./errors.js";
import type { Context, Transport } from "./http/transport.js";
import { keyPath } from "./http/url.js";

const MAX_SCALE = 38n;

export interface Unit {
  /** Undefined if no book gives the key a unit. */
  name?: string;
  /** The number of decimal places, if the book states it: with 2, the amount 1250 means 12.50. */
  scale?: number;
}

export async function readUnit(
  transport: Transport,
  key: ByteString,
  context: Context,
): Promise<Unit> {
  const request = { path: keyPath("/v1/units/", key) };
  const fields = Fields.parse(
    await transport.send(request, context, (exchange) => exchange.bytes()),
  );
  const scale = fields.optionalUint("scale");
  if (scale !== undefined && scale > MAX_SCALE)
    throw new ProtocolError(`the response has a scale above ${MAX_SCALE}`);
  return { name: textOf(fields, "unit"), scale: scale === undefined ? undefined : Number(scale) };
}
