import type { Page, Route } from "playwright-core";
import { checkErasureReceipt } from "scribe-ledger";
import { expect, test } from "vitest";
import { checkView } from "./harness.js";
import { button, download, field, go, seeText } from "./sample.js";
import {
  ONE_PERSON,
  confirm,
  lookUp,
  prepareErasure,
  press,
  rowOf,
  startLedger,
  stateOf,
} from "./subjectpage.js";

const NAMESAKES = "Subjects of this name";
const PLAINTEXT = "Versions in plaintext";

/** The expiry of a period that is later than any which these tests open. */
const EXPIRED_THROUGH = 10 * 2 ** 20 - 2;

const namesake = (page: Page, tenant: string) => rowOf(page, NAMESAKES, tenant);

test("an erasure names the plaintext versions that it leaves, also later", async () => {
  const { admin, scribe, openAdmin } = await startLedger(["shop"]);
  const { seq } = await admin.put("staff/ann", "in clear");
  await admin.put("staff/ann", "secret", { subject: "ann" });
  await admin.put("shop/ann", "in clear");
  await admin.put("shop/ann", "secret", { subject: "ann" });
  await admin.put("bob", "secret", { subject: "bob" });
  const page = await openAdmin();
  await lookUp(page, "ann");
  await prepareErasure(page);
  await confirm(page, "Erase");
  await seeText(page, "2 versions in plaintext");

  await page.reload();
  await lookUp(page, "ann");
  await seeText(page, "2 versions in plaintext");
  await rowOf(page, PLAINTEXT, "shop/ann").waitFor();
  expect(await rowOf(page, PLAINTEXT, "staff/ann").getByRole("cell").first().innerText()).toBe(
    String(seq),
  );

  await scribe("erase", "bob", "--yes");
  await lookUp(page, "bob");
  await seeText(page, "no version in plaintext");

  // A failed search must not look like one that has found nothing.
  await page.route("**/v1/subjects/records?*", (route) => route.abort());
  await lookUp(page, "ann");
  await seeText(page, "Versions in plaintext may remain");
});

test("a receipt from after a rotation is valid under the first key", async () => {
  const { ledger, admin, scribe, openAdmin } = await startLedger();
  await admin.put("ann", "secret", { subject: "ann" });
  await scribe("signing", "rotate", "--overlap", "0s");
  await scribe("erase", "ann", "--yes");
  const page = await openAdmin();
  await lookUp(page, "ann");

  const { text } = await download(button(page, "Download the receipt"));
  expect(await checkErasureReceipt(text, ledger.key)).toMatchObject({ complete: true });
});

test("a name shows the holds in its tenants, which prevent its erasure", async () => {
  const { admin, post, openAdmin } = await startLedger(["clinic", "shop", "bank"]);
  for (const tenant of ["clinic", "shop", "bank"]) {
    await admin.put(`${tenant}/1`, "v", { subject: "bob" });
  }
  await post("subjects/hold", { subject: "bob", tenant: "shop" });
  await post("tenants/clinic/hold");
  const page = await openAdmin();
  await lookUp(page, "bob");
  await namesake(page, "shop").getByText("Legal hold").waitFor();
  await namesake(page, "clinic").getByText("Legal hold").waitFor();
  expect(await namesake(page, "bank").getByText("Legal hold").count()).toBe(0);

  await prepareErasure(page);
  await seeText(page, "The name is held in the tenants clinic, shop");
});

test("an erasure reaches no tenant that its dialog has not named", async () => {
  const { admin, openAdmin } = await startLedger(["clinic", "shop", "bank"]);
  for (const tenant of ["clinic", "shop"]) await admin.put(`${tenant}/1`, "v", { subject: "bob" });
  const page = await openAdmin();
  await lookUp(page, "bob");
  await prepareErasure(page);
  await field(page, ONE_PERSON).check();
  await admin.put("bank/1", "v", { subject: "bob" });

  await press(page, "Erase");
  await seeText(page, "nother tenant has this name now");
  await seeText(page, "the tenants bank, clinic, shop");
  expect((await admin.get("bank/1"))?.text()).toBe("v");
});

test("a name that only tenants have offers those tenants, also after its erasure", async () => {
  const { apps, openAdmin } = await startLedger(["clinic", "shop"]);
  for (const [tenant, app] of Object.entries(apps)) {
    await app.put(`${tenant}/1`, "v", { subject: "ann" });
  }
  const page = await openAdmin();
  await lookUp(page, "ann");
  await namesake(page, "clinic").getByText("1 readable value").waitFor();
  expect(await button(page, "Erase…").count()).toBe(0);
  await checkView(page, "admin-namesakes");
  await namesake(page, "clinic").getByRole("button").click();
  await button(page, "Place a hold…").click();
  await confirm(page, "Place the hold");
  await rowOf(page, "Legal holds", "clinic").waitFor();
  await button(page, "Release the hold…").click();
  await confirm(page, "Release");

  for (const tenant of ["clinic", "shop"]) {
    await lookUp(page, "ann");
    await namesake(page, tenant).getByRole("button").click();
    await prepareErasure(page);
    await confirm(page, "Erase");
    await expect(apps[tenant].get(`${tenant}/1`)).rejects.toThrow("erased");
  }
  await lookUp(page, "ann");
  await namesake(page, "clinic").getByText("Erased").waitFor();
  expect(await page.getByText(/Not erased|No value has/).count()).toBe(0);
  await namesake(page, "shop").getByRole("button").click();
  await button(page, "Download the receipt").waitFor();

  await lookUp(page, "Ann");
  await seeText(page, "The subject was not loaded");
});

test("a hold on a name is released from a tenant's view, and from the list", async () => {
  const { admin, apps, post, openAdmin } = await startLedger(["shop"]);
  await apps.shop.put("shop/1", "v", { subject: "ann" });
  const inShop = { subject: "ann", tenant: "shop" };
  const isHeld = async () => (await post<{ hold: boolean }>("subjects/describe", inShop)).hold;
  await admin.hold("ann");
  await post("subjects/hold", inShop);
  const page = await openAdmin();
  await lookUp(page, "ann", "shop");
  await button(page, "Release the hold…").click();
  await confirm(page, "Release");
  await button(page, "Place a hold…").waitFor();
  await seeText(page, "The name is under a legal hold in all tenants");
  expect(await isHeld()).toBe(true);
  await button(page, "Release the hold…").click();
  await confirm(page, "Release");
  expect(await isHeld()).toBe(false);

  await lookUp(page, "ann");
  await button(page, "Place a hold…").click();
  await confirm(page, "Place the hold");
  expect(await isHeld()).toBe(true);
  await page.reload();
  await rowOf(page, "Legal holds", "Legal hold").getByRole("button").click();
  await stateOf(page, "Legal hold").waitFor();
  expect(await page.getByText("No value has this subject").count()).toBe(0);
  await button(page, "Release the hold…").click();
  await confirm(page, "Release");
  await seeText(page, "The hold is released");
  expect(await isHeld()).toBe(false);

  // A tenant's hold is not the subject's to release.
  await post("tenants/shop/hold");
  await lookUp(page, "ann", "shop");
  await seeText(page, "The whole tenant is under a legal hold");
  expect(await button(page, "Release the hold…").count()).toBe(0);
});

test("a tenant's own hold is released from the lookup of the name", async () => {
  const { admin, post, openAdmin } = await startLedger(["shop"]);
  await admin.put("shop/1", "v", { subject: "ann" });
  await post("subjects/hold", { subject: "ann", tenant: "shop" });
  const page = await openAdmin();
  await lookUp(page, "ann");
  await button(page, "Release the hold…").click();
  await confirm(page, "Release");
  expect(await admin.describeSubject("ann")).toMatchObject({ hold: false });
});

test("one person in several tenants is erased as scribe erases them", async () => {
  const keys = ["clinic/1", "shop/1", "shop/2", "gym/1"];
  async function startSample() {
    const sample = await startLedger(["clinic", "shop", "gym"]);
    const { admin, apps } = sample;
    await admin.put("clinic/1", "in clear");
    for (const key of ["clinic/1", "shop/1"]) await admin.put(key, "v", { subject: "ann" });
    await apps.shop.put("shop/2", "v", { subject: "ann" });
    await apps.gym.put("gym/1", "v", { subject: "ann" });
    const isReadable = (key: string) => admin.get(key).then(Boolean, () => false);
    return { ...sample, readable: () => Promise.all(keys.map(isReadable)) };
  }
  const byCommand = await startSample();
  const flags = ["--yes", "--all-prefixes", "--accept-plaintext"];
  const report = await byCommand.scribe("erase", "ann", ...flags);
  expect(report).toContain("in the tenant gym has 1 value");
  expect(report).toContain("1 version in plaintext");

  const byConsole = await startSample();
  const page = await byConsole.openAdmin();
  await lookUp(page, "ann");
  await prepareErasure(page);
  await seeText(page, "This includes its values in the tenants clinic, shop.");
  await seeText(page, "It leaves the subjects of this name in the tenant gym");
  expect(await page.locator("dialog form:invalid").count()).toBe(1);
  await field(page, ONE_PERSON).check();
  await confirm(page, "Erase");
  expect(await byConsole.readable()).toEqual(await byCommand.readable());
  expect(await byConsole.readable()).toEqual([false, false, false, true]);
  await namesake(page, "shop").getByText("Erased").waitFor();
  await namesake(page, "gym").getByText("1 readable value").waitFor();
  await seeText(page, "1 version in plaintext");
  expect((await download(button(page, "Download the receipt"))).text).toContain('"ann"');
});

test("a name that becomes ambiguous in the dialog is not erased without a statement", async () => {
  const { admin, openAdmin } = await startLedger(["clinic", "shop"]);
  await admin.put("shop/1", "v", { subject: "ann" });
  const page = await openAdmin();
  await lookUp(page, "ann");
  await prepareErasure(page);
  await page.getByText("Checking who wrote").waitFor({ state: "detached" });
  await admin.put("clinic/1", "v", { subject: "ann" });
  await press(page, "Erase");
  await seeText(page, "Nothing was erased");
  expect(await page.getByRole("dialog").innerText()).not.toContain("all_prefixes");
  await field(page, ONE_PERSON).check();
  await confirm(page, "Erase");
  await expect(admin.get("clinic/1")).rejects.toThrow("erased");
});

test("the records are listed by the page, with progress and a way to cancel", async () => {
  const { admin, openAdmin } = await startLedger();
  const puts = (count: number, subject?: string) =>
    Array.from({ length: count }, (_, i) => ({
      op: "put" as const,
      key: `k/${i}`,
      value: "v",
      ...(subject && { subject }),
    }));
  await admin.batch(puts(100));
  for (const count of [600, 600]) await admin.batch(puts(count, "ann"));
  const page = await openAdmin();
  await lookUp(page, "ann");
  let requests = 0;
  page.on("request", (request) => {
    if (/\/v1\/(history|subjects\/records)/.test(request.url())) requests++;
  });
  await button(page, "List the records").click();
  await seeText(page, "1,200 records");
  await seeText(page, "100 versions in plaintext");
  // Two pages of records, one of keys with plaintext, and a history for each of ten examples.
  expect(requests).toBe(13);

  await page.route(/subjects\/records.*cursor/, () => {}); // The second page never arrives.
  await button(page, "List the records").click();
  await seeText(page, "1,000 records so far");
  const aborted = page.waitForEvent("requestfailed");
  await button(page, "Cancel").click();
  await aborted;
  await button(page, "List the records").waitFor();
  expect(await page.getByText(/The server lists|No records/).count()).toBe(0);
});

test("after a lost response, the page shows what the action has done", async () => {
  const { admin, openAdmin } = await startLedger(["shop"]);
  await admin.put("1", "v", { subject: "ann" });
  const page = await openAdmin();
  const loseResponse = async (route: Route) => {
    await route.fetch();
    await route.abort();
  };
  await page.route(/\/(hold|release|erase|retention|close)$/, loseResponse);
  async function lose(action: string, sign: ReturnType<Page["locator"]>): Promise<void> {
    await press(page, action);
    await seeText(page, "may or may not have taken effect");
    await sign.waitFor();
    // The dialog must not have turned into that of the opposite action.
    await page.getByRole("dialog").getByRole("button", { name: action, exact: true }).waitFor();
    await press(page, "Cancel");
  }

  await lookUp(page, "ann");
  await button(page, "Place a hold…").click();
  await lose("Place the hold", stateOf(page, "Legal hold"));
  await button(page, "Release the hold…").click();
  await lose("Release", stateOf(page, "Not erased"));
  await prepareErasure(page);
  await lose("Erase", stateOf(page, "Erased"));

  await button(page, "Hold shop").click();
  await lose("Place the hold", rowOf(page, "Legal holds", "shop"));
  await rowOf(page, "Legal holds", "shop").getByRole("button").click();
  await lose("Release", button(page, "Hold shop"));
  await button(page, "Retention of shop").click();
  await field(page, "Months").fill("13");
  await lose("Set the retention", rowOf(page, "Tenants", "13 months"));
  await button(page, "Close shop").click();
  await field(page, "Type the tenant's name to confirm").fill("shop");
  await lose("Close the tenant", button(page, "Close again shop"));
});

test("a retention that another admin has extended is not shortened unasked", async () => {
  const { post, openAdmin } = await startLedger(["shop"]);
  const page = await openAdmin();
  await button(page, "Retention of shop").click();
  await post("tenants/shop/retention", { months: 24 });
  await field(page, "Months").fill("12");
  await press(page, "Set the retention");
  await seeText(page, "The action has failed");
  expect(await page.getByRole("dialog").innerText()).not.toMatch(/"shorten"|--shorten|set shorten/);
  await field(page, "Type the tenant's name to confirm").fill("shop");
  await confirm(page, "Shorten the retention");
  await rowOf(page, "Tenants", "12 months from").waitFor();
});

test("a tenant's person whose values have expired is found, and not called erased", async () => {
  const { apps, post, openAdmin } = await startLedger(["shop"]);
  await post("tenants/shop/retention", { months: 1 });
  await apps.shop.put("shop/1", "v", { subject: "ann" });
  const id = (await apps.shop.get("shop/1"))?.subjectId ?? "";
  // A retention would take a month to record this expiry.
  await post("subjects/replay", { subject_id: id, erased_through: EXPIRED_THROUGH });
  const page = await openAdmin();
  await rowOf(page, "Expiries", id).waitFor();
  await lookUp(page, "ann");
  await namesake(page, "Older values expired").getByRole("button").click();
  await stateOf(page, "Older values expired").waitFor();
  expect(await page.getByText("Erased", { exact: true }).count()).toBe(0);
  await go(page, "browse?key=shop/1");
  await seeText(page, "The value has expired");
});
