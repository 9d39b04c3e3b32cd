// Creating and closing tenants, and issuing and revoking their access keys.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  type AccessKeyOptions,
  Client,
  type Fetch,
  InvalidArgumentError,
  UnauthenticatedError,
} from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name));
const connect = (accessKey: string | Uint8Array, fetch?: Fetch) =>
  new Client(ledger.url, { verify: ledger.key, accessKey, fetch, attempts: 2 });

let [admin, signup]: Client[] = [];

beforeAll(async () => {
  await ledger.start();
  for (const args of ["admin --role admin", "signup --role provisioner --access-key-file admin"])
    await ledger.scribe(...`key add ${args} --to ${args.split(" ")[0]}`.split(" "));
  [admin, signup] = [connect(keyOf("admin")), connect(keyOf("signup"))];
});
afterAll(() => ledger.remove());

test.each(["admin", "signup"])("%s creates and closes a tenant", async (role) => {
  const [manager, tenant, prefix] = [connect(keyOf(role)), `of-${role}`, `of-${role}/`];
  const erased = async () => (await collect(admin.range({ prefix }))).map((e) => !!e.erased);
  const created = await manager.createTenant(tenant);
  expect(created).toMatchObject({ name: tenant, prefixes: [prefix], closed: false, keys: [] });
  await expect(manager.createTenant(tenant)).rejects.toThrow("tenant_exists");
  const repeated = await manager.createTenant(tenant, { existOk: true });
  expect(repeated).toEqual({ ...created, existed: true });
  expect(await collect(manager.tenants())).toContainEqual(created);

  const app = connect(await manager.issueAccessKey(tenant, { tenant, manageSubjects: true }));
  expect(await manager.tenant(tenant)).toEqual({ ...created, keys: [tenant] });
  for (const subject of ["ann", "bob"]) await app.put(prefix + subject, "a", { subject });
  await app.put(prefix + "plain", "b");
  const { subjectId } = await app.hold("bob");
  const remains = {
    summary: expect.stringContaining("remain") as string,
    clearFields: {},
    droppedIndexes: [],
  };
  const closure = {
    erased: 1,
    pending: 0,
    tenantHold: false,
    otherSubjects: [],
    unencrypted: 1,
    plaintext: { count: 0, examples: [] },
    remains,
  };
  expect(await manager.closeTenant(tenant)).toEqual({
    ...closure,
    complete: false,
    held: [subjectId],
  });
  await expect(app.get(prefix + "bob")).rejects.toThrow(UnauthenticatedError);
  expect(await erased()).toEqual([true, false, false]);

  await admin.release({ id: subjectId });
  expect(await manager.closeTenant(tenant)).toEqual({ ...closure, complete: true, held: [] });
  expect(await erased()).toEqual([true, true, false]);
  expect(await manager.tenant(tenant)).toEqual({ ...created, closed: true });
  await expect(manager.createTenant(tenant)).rejects.toThrow("tenant_conflict");
});

test("a provisioner has only its own tenants, on unused prefixes", async () => {
  await admin.createTenant("foreign");
  await admin.put("used/1", "a");
  const own = await signup.createTenant("own", { prefixes: ["a/", "b/"] });
  expect(own).toMatchObject({ createdBy: "signup", prefixes: ["a/", "b/"] });
  expect((await collect(signup.tenants())).map(({ name }) => name)).not.toContain("foreign");
  await expect(signup.tenant("foreign")).rejects.toThrow("tenant_not_found");
  await expect(signup.closeTenant("foreign")).rejects.toThrow("tenant_not_found");
  await expect(signup.createTenant("used")).rejects.toThrow("tenant_conflict");

  const reader = connect(await signup.issueAccessKey("own", { tenant: "own", role: "reader" }));
  await expect(reader.put("a/1", "a")).rejects.toThrow("forbidden");
  await signup.revokeAccessKey("own");
  expect(await signup.tenant("own")).toEqual(own);
});

test("a prefix without a final separator needs a confirmation", async () => {
  const tenant = { prefixes: ["partial"] };
  await expect(admin.createTenant("partial", tenant)).rejects.toThrow("unsafe_prefix");
  await admin.createTenant("partial", { ...tenant, partialPrefix: true });

  const key = { tenant: "partial", prefixes: ["partial/4"] };
  await expect(admin.issueAccessKey("four", key)).rejects.toThrow("unsafe_prefix");
  await admin.issueAccessKey("four", { ...key, partialPrefix: true });
});

test("changes survive a lost response", async () => {
  const bodies: string[] = [];
  const lossy = connect(keyOf("admin"), async (url, init) => {
    const response = await fetch(url, init);
    if (bodies.push(await new Response(init.body).text()) % 2) throw new TypeError("lost");
    return response;
  });
  await lossy.createTenant("lossy");
  const rights = { prefixes: ["lossy/a/"], appendOnly: true, allowAdds: true };
  const expires = new Date("2100-01-02T03:04:05Z");
  const secret = await lossy.issueAccessKey("lossy", { tenant: "lossy", expires, ...rights });
  expect(bodies.join()).not.toContain(secret);
  const headers = { authorization: `Bearer ${secret}` };
  expect(await (await fetch(`${ledger.url}/v1/whoami`, { headers })).json()).toMatchObject({
    prefixes: rights.prefixes,
    expires: "2100-01-02T03:04:05Z",
  });
  const app = connect(secret);
  await app.add("lossy/a/1", 1);
  await expect(app.delete("lossy/a/1")).rejects.toThrow("forbidden");
  await lossy.revokeAccessKey("lossy");
  await expect(app.get("lossy/a/1")).rejects.toThrow(UnauthenticatedError);
  await expect(admin.revokeAccessKey("lossy")).rejects.toThrow("access_key_not_found");

  const silent = connect(keyOf("admin"), () => Promise.reject(new TypeError("lost")));
  await expect(silent.issueAccessKey("a", { tenant: "lossy" })).rejects.toThrow("issue it again");
  await expect(silent.revokeAccessKey("a")).rejects.toThrow("repeat the call");
});

test("a list follows its pages", async () => {
  for (const name of ["p1", "p2", "p3"]) await admin.createTenant(name);
  const paged = connect(keyOf("admin"), (url, init) =>
    fetch(`${url}${url.includes("?") ? "&" : "?"}limit=1`, init),
  );
  expect(await collect(paged.tenants())).toEqual(await collect(admin.tenants()));
});

test("a closure adds up its parts", async () => {
  const plaintext = { count: 1, examples: [] };
  const counts = { erased: 2, pending: 1, unencrypted: 3, held: [], plaintext };
  const parts: Record<string, object> = {
    "": { ...counts, other_subjects: ["b"], next: "1&" },
    "?cursor=1%26": { ...counts, other_subjects: ["a", "b"] },
  };
  const client = connect(keyOf("admin"), (url) =>
    Promise.resolve(Response.json(parts[new URL(url).search])),
  );
  expect(await client.closeTenant("t", { acceptPlaintext: true })).toEqual({
    complete: false,
    erased: 4,
    pending: 2,
    tenantHold: false,
    held: [],
    otherSubjects: ["a", "b"],
    unencrypted: 6,
    plaintext: { count: 2, examples: [] },
  });
});

test("an access key needs a tenant", async () => {
  for (const options of [{}, { tenant: "" }, { tenant: "own", prefixes: "a/" }]) {
    const issued = admin.issueAccessKey("whole-ledger", options as AccessKeyOptions);
    await expect(issued).rejects.toThrow(InvalidArgumentError);
  }
});
