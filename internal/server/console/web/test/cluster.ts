import { expect } from "vitest";
import { Ledger, freePort } from "./harness.js";

/** Starts one node for each region, and waits until they serve. */
export async function startCluster(regions: string[]): Promise<Ledger[]> {
  const nodes = regions.map(() => new Ledger());
  const ports = new Set<number>();
  while (ports.size < nodes.length) ports.add(await freePort());
  const addresses = [...ports].map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, i) => `${i + 1}=${address}`).join();
  for (const [i, node] of nodes.entries()) {
    node.flags = [
      "--node-id",
      `${i + 1}`,
      "--raft-listen",
      addresses[i],
      "--initial-cluster",
      members,
    ];
    node.env.SCRIBE_NODE_REGION = regions[i];
  }
  return Promise.all(nodes.map((node) => node.start()));
}

/** Calls a route as a program would, and returns the JSON of its successful response. */
export async function call<T>(
  node: Ledger,
  request: string,
  body?: object,
  accessKey?: string,
): Promise<T> {
  const [method, path] = request.split(" ");
  const response = await node.fetch(node.url + path, {
    method,
    headers: {
      "content-type": "application/json",
      ...(accessKey && { authorization: `Bearer ${accessKey}` }),
    },
    body: body && JSON.stringify(body),
  });
  const text = await response.text();
  expect(response.ok, text).toBe(true);
  return JSON.parse(text) as T;
}
