// A payment's rejection is final, and its proof is about that payment.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  AddRejectedError,
  type BatchOp,
  Client,
  type ClientOptions,
  ConditionFailedError,
  type Fetch,
  OutcomeUnknownError,
  type Transaction,
  VerificationError,
  type WriteOptions,
} from "scribe-ledger";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Ledger, tampering } from "./harness.js";

const ledger = new Ledger();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  const args = "key add tenant --to tenant --prefix t/ --role writer --access-key-file admin";
  await ledger.scribe(...args.split(" "));
});
afterAll(() => ledger.remove());

type Step = (
  send: (init?: RequestInit) => Promise<Response>,
  init: RequestInit,
) => Promise<Response>;

/** Returns a fetch that passes each of the first writes to its own step. */
function scripted(...steps: Step[]): Fetch {
  return (url, init) => {
    const step = /\/v1\/(?:batch|stream)/.test(url) && steps.shift();
    return step
      ? step((changes) => fetch(url, { ...init, signal: null, ...changes }), init)
      : fetch(url, init);
  };
}

function without(header: string): Step {
  return (send, init) => {
    const headers = new Headers(init.headers);
    headers.delete(header);
    return send({ headers });
  };
}

const forbid: Step = () => Promise.resolve(new Response("", { status: 403 }));
let deliver: () => Promise<Response>;
const hold: Step = (send) => ((deliver = send), Promise.reject(new Error("connection lost")));

let [serial, ann, shop, idempotencyKey] = [0, "", "", ""];
let payment: BatchOp[];
beforeEach(() => {
  [ann, shop, idempotencyKey] = ["t/ann", "t/shop", "päyment"].map((name) => `${name}-${++serial}`);
  payment = [
    { op: "check", key: "t/closed", ifAbsent: true },
    { op: "add", key: ann, amount: -70, min: 0 },
    { op: "add", key: shop, amount: 70 },
  ];
});

describe.each(["unverified", "admin", "tenant"])("%s", (kind) => {
  const prove = kind !== "unverified";
  const connect = (fetch?: Fetch, options?: ClientOptions) =>
    new Client(ledger.url, {
      accessKey: keyOf(prove ? kind : "admin"),
      fetch,
      ...(prove && { verify: ledger.key }),
      ...options,
    });
  const pay = (client: Client) => client.batch(payment, { idempotencyKey, prove });
  const topUp = () => connect().add(ann, 100);

  test.each([1, 2])(
    "a held attempt cannot follow a decline, with %i attempts",
    async (attempts) => {
      const client = connect(scripted(hold), { attempts });
      if (attempts === 1) await expect(pay(client)).rejects.toThrow(OutcomeUnknownError);
      await expect(pay(client)).rejects.toMatchObject({ code: "bound_violated", final: true });
      await topUp();
      expect((await deliver()).status).toBe(409);
      expect(await client.get(shop)).toBeNull();
    },
  );

  test("a decline cancels the waiting call of another client", async () => {
    const wait: Step = async (send) => {
      await expect(pay(connect())).rejects.toThrow(AddRejectedError);
      await topUp();
      return send();
    };
    const client = connect(scripted(wait));
    await expect(pay(client)).rejects.toMatchObject({ code: "attempt_cancelled", final: true });
    expect(await client.get(shop)).toBeNull();
    expect((await pay(client)).balances).toEqual([30n, 70n]);
  });

  test.each(["same", "new"])("the %s client can try a declined payment again", async (which) => {
    const client = connect();
    await expect(pay(client)).rejects.toThrow(AddRejectedError);
    await topUp();
    expect((await pay(which === "same" ? client : connect())).balances).toEqual([30n, 70n]);
  });

  test("any other error leaves an outcome unknown", async () => {
    const client = connect(scripted(hold, forbid, forbid, without("x-scribe-rejections")));
    for (let i = 0; i < 3; i++) await expect(pay(client)).rejects.toThrow(OutcomeUnknownError);
    const spend = client.transact((tx) => (tx.add(ann, -1, { min: 0 }), tx.get(ann)), {
      idempotencyKey,
    });
    await expect(spend).rejects.toThrow(OutcomeUnknownError);
    await expect(pay(client)).rejects.toThrow(AddRejectedError);
    await expect(pay(connect(scripted(forbid)))).rejects.toMatchObject({
      status: 403,
      final: false,
    });
  });

  test.each([1, 2])(
    "only a final rejection settles a writer's operation, with %i attempts",
    async (attempts) => {
      const results: unknown[] = [];
      const writer = connect(scripted(hold), { attempts }).writer({
        onResult: ({ key, error }) => results.push([key, error?.code]),
      });
      await writer.put(ann, "1", { ifExists: true });
      await writer.put(shop, "1");
      await writer.put("scribe/audit/x", "1");
      if (attempts === 1) await expect(writer.flush()).rejects.toThrow(OutcomeUnknownError);
      await expect(writer.flush()).rejects.toMatchObject({
        name: "OutcomeUnknownError",
        cause: { status: 403 },
      });
      await writer.close();
      expect(results).toEqual([
        [ann, "precondition_failed"],
        [shop, undefined],
      ]);
    },
  );

  test.each([1, 2])("a decline cancels a transaction in run %i", async (expected) => {
    const client = connect();
    let runs = 0;
    const body = async (tx: Transaction) => {
      await tx.get(expected === 2 ? ann : shop);
      if (++runs === 1) {
        await expect(pay(client)).rejects.toThrow(AddRejectedError);
        await topUp();
      }
      tx.add(shop, 70);
    };
    const transact = () => client.transact(body, { idempotencyKey });
    await expect(transact()).rejects.toMatchObject({ code: "attempt_cancelled", final: true });
    expect(runs).toBe(expected);
    expect((await transact()).receipt?.balances).toEqual([70n]);
  });

  test("conflicts do not cancel a concurrent transaction", async () => {
    const conflict = async (tx: Transaction) => {
      await tx.get(ann);
      await topUp();
      tx.add(shop, 70);
    };
    const other = () => connect().transact(conflict, { idempotencyKey, attempts: 2 });
    const body = async (tx: Transaction) => {
      await expect(other()).rejects.toThrow("conflicted");
      tx.add(shop, 70);
    };
    expect((await connect().transact(body, { idempotencyKey })).receipt?.balances).toEqual([70n]);
    expect((await other()).repeated).toBe(true);
  });

  test("the error of a function leaves an outcome unknown", async () => {
    const [client, cause] = [connect(scripted(hold), { attempts: 1 }), new Error("on hold")];
    const decline = () => client.transact(() => Promise.reject(cause), { idempotencyKey });
    await expect(decline()).rejects.toBe(cause);
    await expect(pay(client)).rejects.toThrow(OutcomeUnknownError);
    await expect(decline()).rejects.toMatchObject({ name: "OutcomeUnknownError", cause });
  });

  const actions: Record<string, (tx: Transaction, key: string) => unknown> = {
    require: (tx, key) => tx.add(key, 1, { ifExists: true }),
    add: (tx, key) => tx.add(key, 1),
    get: (tx, key) => tx.get(key),
    list: (tx, key) => tx.range({ prefix: key }).next(),
    put: (tx, key) => tx.put(key, "1"),
    delete: (tx, key) => tx.delete(key),
  };

  test.each([
    ["require", false, true],
    ["get require", false, true],
    ["list require", false, true],
    ["require get", false, true],
    ["require put", false, true],
    ["put require", true, true],
    ["add require", true, true],
    ["delete require", false, false],
  ])("the add of a transaction can require its key: %s", async (steps, ifAbsent, ifLive) => {
    await topUp();
    let runs = 0;
    for (const [key, succeeds] of [
      [shop, ifAbsent],
      [ann, ifLive],
    ] as const) {
      const result = connect().transact(async (tx) => {
        runs++;
        for (const step of steps.split(" ")) await actions[step](tx, key);
      });
      await (succeeds ? result : expect(result).rejects.toThrow(ConditionFailedError));
    }
    expect(runs).toBe(2);
  });

  test.each(["get", "list"])("deleting a required key after a %s is a conflict", async (read) => {
    await topUp();
    let runs = 0;
    await connect().transact(async (tx) => {
      if (++runs > 1) return;
      await actions[read](tx, ann);
      actions.require(tx, ann);
      await connect().delete(ann);
    });
    expect(runs).toBe(2);
  });

  test("ifExists requires a live version", async () => {
    const [client, options] = [connect(), { ifExists: true, prove }];
    const writes = [
      () => client.add(ann, 1, options),
      () => client.put(ann, "5", options),
      () => client.batch([{ op: "check", key: ann, ifExists: true }], { prove }),
      () => client.delete(ann, options),
    ];
    for (const write of writes) await expect(write()).rejects.toThrow(ConditionFailedError);
    await topUp();
    for (const write of writes) await write();
    await expect(writes[0]()).rejects.toThrow(ConditionFailedError);
    await expect(client.add(ann, 1, { ...options, ifAbsent: true })).rejects.toThrow("only one");
  });

  test("a record commits to its request if the client asks", async () => {
    for (const commitAdds of [false, true]) {
      await connect(fetch, { commitAdds }).add(ann, 1);
      expect((await connect().get(ann))?.contentType.includes(";request=")).toBe(
        commitAdds || prove,
      );
    }
  });

  test("a receipt says when the server has replayed it", async () => {
    const client = connect();
    const writes: ((options: WriteOptions) => Promise<{ replayed?: boolean }>)[] = [
      (options) => client.put(ann, "100", options),
      (options) => client.add(ann, 1, options),
      (options) => client.batch(payment, options),
      (options) => client.delete(ann, options),
    ];
    for (const [i, write] of writes.entries()) {
      const options = { idempotencyKey: `${idempotencyKey}-${i}`, prove };
      const first = await write(options);
      expect(first).not.toHaveProperty("replayed");
      const again = await write(options);
      expect(again.replayed).toBe(true);
      expect(again).not.toHaveProperty("repeated");
    }
  });

  test("the receipt of a transaction says when it is replayed", async () => {
    const credit = (tx: Transaction) => tx.add(shop, 1);
    const options = { idempotencyKey, prove };
    let inner;
    const outer = await connect().transact(async (tx) => {
      inner = await connect().transact(credit, options);
      credit(tx);
    }, options);
    expect(inner).not.toHaveProperty("receipt.replayed");
    expect(outer).toMatchObject({ repeated: false, receipt: { replayed: true } });
    const later = await connect().transact(credit, options);
    expect(later).toMatchObject({ repeated: true, receipt: { replayed: true } });
  });

  test.each([1, 2])("a mismatch settles a lost attempt, with %i attempts", async (attempts) => {
    await connect().add(shop, 1, { idempotencyKey });
    const client = connect(
      scripted(hold, (send) => send(), forbid),
      { attempts },
    );
    if (attempts === 1) await expect(pay(client)).rejects.toThrow(OutcomeUnknownError);
    const mismatch = { name: "ServerError", code: "idempotency_mismatch", final: false };
    await expect(pay(client)).rejects.toMatchObject(mismatch);
    await expect(pay(client)).rejects.toMatchObject({ status: 403 });
  });

  test("a balance is copied without its commitment", async () => {
    const client = connect(fetch, { commitAdds: true });
    await client.add(ann, 100);
    const { contentType = "", value = "" } = (await client.get(ann)) ?? {};
    expect(contentType).toContain(";request=");
    const keys = [0, 1, 2, 3, 4].map((i) => `${shop}/${i}`);
    await client.put(keys[0], value, { contentType, prove });
    await client.putStream(keys[1], new Blob(["100"]), { contentType, prove });
    await client.batch([{ op: "put", key: keys[2], value, contentType }], { prove });
    await client.transact((tx) => tx.put(keys[3], value, { contentType }), { prove });
    const writer = client.writer();
    await writer.put(keys[4], value, { contentType });
    await writer.close();
    for (const copy of await client.getMany(keys))
      expect([copy?.text(), copy?.contentType]).toEqual(["100", "application/json;kind=balance"]);
  });

  if (!prove) {
    test("a proven transaction requires verify, and does not run without it", async () => {
      const call = connect().transact(() => expect.unreachable(), { prove: true });
      await expect(call).rejects.toThrow("requires the option verify");
    });
    return;
  }

  const spendCredit = async (tx: Transaction) => {
    const credit = (await tx.get(`${ann}/credit`))?.json<number>() ?? 0;
    await tx.range({ prefix: `${ann}/holds/` }).next();
    tx.add(ann, -70, { min: -credit });
    tx.add(shop, 70);
  };

  test("a transaction can be proven and committed", async () => {
    await connect().put(`${ann}/credit`, "100");
    const { receipt } = await connect().transact(spendCredit, { prove });
    expect(receipt).toMatchObject({ committed: true, balances: [-70n, 70n] });
    expect(receipt?.signed).toBe(kind === "tenant" || undefined);
  });

  test("a repeated transaction is committed only if the earlier call had its adds", async () => {
    await connect().put(`${ann}/credit`, "100");
    let runs = 0;
    const body = (tx: Transaction) => {
      tx.putJson(`${ann}/run`, runs++);
      return spendCredit(tx);
    };
    const options = { idempotencyKey, prove };
    const { receipt } = await connect().transact(body, options);
    await connect().put(`${ann}/credit`, "0");
    const again = await connect().transact(body, options);
    expect(again).toEqual({ repeated: true, receipt: { ...receipt, replayed: true } });

    const others = [
      (tx: Transaction) => [tx.put(shop, ""), tx.add(ann, -7), tx.add(shop, 7)],
      (tx: Transaction) => tx.add(ann, -70),
      () => Promise.reject(new Error("insufficient funds")),
    ];
    for (const other of others) {
      const result = await connect().transact<unknown>(other, options);
      expect(result).toMatchObject({ repeated: true, receipt: { committed: false } });
    }
    const lying = connect(tampering(/idempotency/, (text) => text.replace('"70"', '"71"')));
    const error = await failure(lying.transact(body, options));
    expect(error).toHaveProperty("cause", expect.any(VerificationError));
  });

  test("a proven transaction detects an altered amount", async () => {
    await connect().put(`${ann}/credit`, "100");
    const alter: Step = async (send, { body }) =>
      send({ body: (await new Response(body).text()).replace('"amount":"70"', '"amount":"7"') });
    const error = await failure(connect(scripted(alter)).transact(spendCredit, { prove }));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error).toHaveProperty("cause", expect.any(VerificationError));
  });

  test("a removed ifExists fails verification", async () => {
    const strip: Step = async (send, { body }) =>
      send({ body: (await new Response(body).text()).replace(',"if_match":"*"', "") });
    const error = await failure(connect(scripted(strip)).add(ann, 1, { ifExists: true, prove }));
    expect(error).toHaveProperty("cause", expect.any(VerificationError));
  });

  test("a rejection that a top-up overtakes is sent again", async () => {
    const overtake: Step = (send) => send().finally(topUp);
    expect((await pay(connect(scripted(overtake)))).balances).toEqual([30n, 70n]);
  });

  test("a new client proves a retry, but not the receipt of another payment", async () => {
    await topUp();
    let kept: Response;
    const first = await pay(connect(scripted(async (send) => (kept = await send()).clone())));
    expect(first.committed).toBe(true);
    expect(await pay(connect())).toEqual({ ...first, replayed: true });
    idempotencyKey += "b";
    const error = await failure(pay(connect(scripted(() => Promise.resolve(kept)))));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error).toHaveProperty(
      "cause.message",
      expect.stringContaining("does not match the request"),
    );
  });

  test("a record without a commitment is repeated", async () => {
    await topUp();
    const stripped = await pay(connect(scripted(without("x-scribe-commit"))));
    expect(stripped).toMatchObject({ committed: false, repeated: true });
  });
});
