// A Cloudflare Worker whose requests share clients: GET /CLIENT/OPERATION/KEY.
//
// With ?abandon=PATH, the operation's requests to PATH hang, and the Worker responds as soon as one
// does. The host then drops the operation, as it does when it cancels a request.

/* global Response, URL, fetch, setTimeout */

import { Client } from "scribe-ledger";
import { key, url, hangingUrl } from "./settings.js";

/** The path whose next request hangs, and the function that reports this. */
let trap;

async function fetchOrHang(target, init) {
  if (!trap || !target.includes(trap.path)) return fetch(target, init);
  trap.onCaught();
  trap = undefined;
  return fetch(hangingUrl);
}

const clients = {
  plain: new Client(url, { fetch: fetchOrHang }),
  verifying: new Client(url, { fetch: fetchOrHang, verify: key }),
  // Its store is read while the client holds the lock of its pin.
  storing: new Client(url, {
    verify: key,
    trust: {
      name: "remote",
      load: async () => void (await (await fetchOrHang(`${url}/livez?store`)).text()),
      update: async (change) => void change(undefined),
    },
  }),
  failover: new Client([hangingUrl, url], { fetch: fetchOrHang }),
};
let writer;

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const transfer = (client, id) =>
  client.transfer(id, [
    { key: "bank", amount: -1 },
    { key: "ann", amount: 1 },
  ]);

const operations = {
  transfer,
  pair: (client, id) => Promise.all([transfer(client, `${id}a`), transfer(client, `${id}b`)]),
  put: (client, key) => client.put(key, "done"),
  async buffer(client, key) {
    writer ??= client.writer({ flushIntervalMs: 200 });
    await writer.put(key, "done");
  },
  async flush(client, key) {
    await operations.buffer(client, key);
    await writer.flush();
  },
  async awaitTimer(client, key) {
    await operations.buffer(client, key);
    while (writer.pending > 0) await sleep(20);
  },
};

export default {
  async fetch(request) {
    const { pathname, searchParams } = new URL(request.url);
    const [, client, operation, key] = pathname.split("/");
    if (!client) return new Response("ready");
    const path = searchParams.get("abandon");
    const caught = new Promise((onCaught) => {
      if (path) trap = { path, onCaught };
    });
    const done = operations[operation](clients[client], key);
    return new Response(
      await Promise.race([done.then(() => "done"), caught.then(() => "abandoned")]),
    );
  },
};
