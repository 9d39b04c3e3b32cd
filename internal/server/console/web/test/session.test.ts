import { afterAll, beforeAll, test } from "vitest";
import { Ledger, addKey, checkView, open, signIn } from "./harness.js";

const ledger = new Ledger();
let adminKey: string;

beforeAll(async () => {
  await ledger.start();
  adminKey = await addKey(ledger, { name: "root", role: "admin" });
});
afterAll(() => ledger.remove());

test("signing in", async () => {
  const page = await open(`${ledger.url}/ui`);
  await page.getByRole("heading", { name: "Sign in" }).waitFor();
  await checkView(page, "sign-in");
  await signIn(page, adminKey);
});
