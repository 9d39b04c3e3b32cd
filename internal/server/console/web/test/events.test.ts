import type { Page } from "playwright-core";
import { Client } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, PHONE, addKey, checkView, open, signIn } from "./harness.js";
import { button, field, names, seeText } from "./sample.js";

const TENANT = "northwind-traders";
const ACTORS = ["maria.anders@northwind.example", "thomas.hardy@northwind.example", "former-user"];
const ACTIONS = ["user.signed_in", "invoice.exported", "member.role_changed", "document.shared"];

const ledger = new Ledger().withErasure();
let accessKey: string;
let admin: Client;

const keysOf = (...days: number[]): string[] => days.map((day) => `${TENANT}/events/${day}`);
const titles = (page: Page): Promise<string[]> => page.locator("th").allTextContents();
const cells = (page: Page, row: number): Promise<string[]> =>
  page.locator("tbody tr").nth(row).locator("td").allTextContents();

beforeAll(async () => {
  await ledger.start();
  accessKey = await addKey(ledger, { name: "root", role: "admin" });
  admin = new Client(ledger.url, { accessKey });
  for (const tenant of [TENANT, "contoso-pharmaceuticals"]) {
    await admin.createTenant(tenant);
    await admin.issueAccessKey(`${tenant}-viewer`, {
      tenant,
      role: "reader",
      manageSubjects: true,
    });
  }
  const prefix = `${TENANT}/`;
  await admin.addIndex("by-action", {
    prefix,
    fields: ["action", "at:time"],
    clear: ["action", "at"],
  });
  await admin.addIndex("by-time", { prefix, fields: ["at:time"], clear: ["at"] });
  for (let day = 1; day <= 7; day++) {
    const event = {
      at: `2026-03-0${day}T09:15:00Z`,
      actor: { email: ACTORS[day % 3] },
      action: ACTIONS[day % 4],
      targets: [{ id: `doc_${day}041` }, { id: "team_7" }],
      context: { ip: `203.0.113.${day}`, agent: "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0" },
    };
    await admin.putJson(keysOf(day)[0], event, { subject: event.actor.email });
  }
  await admin.erase("former-user");
});
afterAll(() => ledger.remove());

async function visit(route: string): Promise<Page> {
  const page = await open(`${ledger.url}/ui#/${route}`);
  await signIn(page, accessKey);
  return page;
}

test("events have their fields as columns, which the link remembers", async () => {
  const page = await visit("browse?view=index");
  await expect.poll(() => names(page)).toEqual(keysOf(7, 6, 5, 4, 3, 2, 1));
  const newest = ["2026-03-07T09:15:00Z", ACTORS[1], ACTIONS[3], "doc_7041, team_7"];
  expect((await cells(page, 0)).slice(1, -2)).toEqual(newest);
  expect((await cells(page, 2)).slice(1, -2)).toEqual(["Erased"]);
  await page.getByText("Choose columns").click();
  await checkView(page, "events");

  const requests: string[] = [];
  page.on("request", (request) => request.url().includes("index") && requests.push(request.url()));
  await field(page, "targets.id").uncheck();
  await field(page, "context.agent").check();
  const chosen = ["at", "actor.email", "action", "context.agent"];
  await expect.poll(() => titles(page)).toEqual(["Key", ...chosen, "Written", "Proof"]);
  expect(requests).toEqual([]);
  await page.reload();
  await expect.poll(() => titles(page)).toEqual(["Key", ...chosen, "Written", "Proof"]);

  await page.getByText("Choose columns").click();
  for (const path of chosen) await field(page, path).uncheck();
  await seeText(page, '{"at":"2026-03-07');
});

test("events are newest first once a time orders them, and dates can be picked", async () => {
  const page = await visit("browse?view=index&index=by-action");
  await seeText(page, "To list the newest first, enter a value for action.");
  await field(page, "action is").fill("document.shared");
  await button(page, "Apply").click();
  await expect.poll(() => names(page)).toEqual(keysOf(7, 3));
  await field(page, "Newest first").uncheck();
  await button(page, "Apply").click();
  await expect.poll(() => names(page)).toEqual(keysOf(3, 7));

  const from = field(page, "at from");
  await from.fill("2026-03-02 10:00");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await page.locator("input:open").fill("2026-03-03");
  await expect.poll(() => from.inputValue()).toBe("2026-03-03 10:00");
  await button(page, "Apply").click();
  await expect.poll(() => names(page)).toEqual(keysOf(7));
});

test("columns keep names and values as text, and numbers exact", async () => {
  const document = '{"<b>\u202e":"<img src=x>\\n","__proto__":9007199254740993.50}';
  const repeated = '{"__proto__":1,"__proto__":2}';
  for (const [i, value] of [document, document, repeated].entries())
    await admin.put(`odd/${i}`, value);
  const page = await visit("browse?prefix=odd/");
  await expect
    .poll(() => titles(page))
    .toEqual(["Key", "<b>\\u{202e}", "__proto__", "Written", "Proof"]);
  expect((await cells(page, 0)).slice(1, -2)).toEqual(["<img src=x>\\x0a", "9007199254740993.50"]);
  expect((await cells(page, 2)).slice(1, -2)).toEqual([repeated]);
  expect(await page.locator("main :is(img, b)").count()).toBe(0);
});

test("the default columns prefer fields whose values differ", async () => {
  for (const id of [1, 2]) await admin.putJson(`alike/${id}`, { a: 1, b: 1, c: 1, d: 1, id });
  const page = await visit("browse?prefix=alike/");
  await expect.poll(() => titles(page)).toEqual(["Key", "id", "a", "b", "c", "Written", "Proof"]);
});

test("on a phone, the admin tables show whole names and every button", async () => {
  const page = await visit("admin");
  await expect.poll(() => page.getByRole("table").count()).toBe(4);
  await checkView(page, "events-admin");
  await page.setViewportSize(PHONE);
  const overflows = await page
    .locator(".table")
    .evaluateAll((tables) => tables.map((table) => table.scrollWidth - table.clientWidth));
  expect(overflows).toEqual([0, 0, 0, 0]);
  const lines = await page
    .locator("td strong bdi")
    .evaluateAll((names) => names.map((name) => name.getClientRects().length));
  expect(lines).toEqual([1, 1, 1, 1, 1]);
});
