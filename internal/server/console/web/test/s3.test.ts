import { readdirSync } from "node:fs";
import { join } from "node:path";
import { checkErasureReceipt } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { S3 } from "./s3.js";
import { button, download, go, seeText } from "./sample.js";
import { confirm, lookUp, prepareErasure, rowOf, startLedger, stateOf } from "./subjectpage.js";

function startS3(): Promise<S3> {
  const s3 = new S3();
  onTestFinished(() => s3.remove());
  return s3.start();
}

test("values that are only on S3 are browsed, proven and erased", async () => {
  const s3 = await startS3();
  const env = {
    ...s3.envFor("tier"),
    ...s3.envFor("erasure"),
    SCRIBE_TIER_POLICY_FETCH_READS: "0",
  };
  const { ledger, admin, post, scribe, openAdmin } = await startLedger([], env);
  const contentType = "text/plain";
  await admin.put("ann", "in clear", { contentType });
  await admin.put("ann", "her secret", { subject: "ann", contentType });
  await admin.put("bob", "his secret", { subject: "bob", contentType });
  await post("seal");
  await scribe("tier", "evict");
  const segmentsIn = (dir: string) =>
    readdirSync(dir, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".seg"));
  expect(segmentsIn(join(s3.dir, "tier"))).not.toEqual([]);
  expect(segmentsIn(ledger.dir)).toEqual([]);
  expect(readdirSync(join(s3.dir, "erasure"))).toContain("subjects");

  const page = await openAdmin();
  await go(page, "browse");
  await rowOf(page, "Keys", "her secret").waitFor();
  await go(page, "admin");
  await lookUp(page, "ann");
  await prepareErasure(page);
  await confirm(page, "Erase");
  await stateOf(page, "Erased").waitFor();
  await seeText(page, "1 version in plaintext");
  const receipt = await download(button(page, "Download the receipt"));
  expect(await checkErasureReceipt(receipt.text, ledger.key)).toMatchObject({ subject: "ann" });

  // A restart empties the caches of blocks and of subject keys. It follows the erasure, because a
  // node that was killed waits for a lease before it changes the key store.
  await ledger.kill();
  await ledger.start();
  await go(page, "browse?key=ann");
  await seeText(page, "The signed ledger records the erasure");
  await go(page, "browse?prefix=bob");
  await rowOf(page, "Keys", "his secret").waitFor();
  await button(page, "Evidence").click();
  await page.getByLabel("Include those keys").check();
  await button(page, "Continue").click();
  const evidence = await download(button(page, "Save as HTML"));
  await page.keyboard.press("Escape");

  await go(page, "verify");
  const drop = ({ name, text }: typeof receipt) =>
    page.setInputFiles("input[type=file]", { name, mimeType: "", buffer: Buffer.from(text) });
  await drop(receipt);
  await seeText(page, "The ledger has recorded this erasure");
  await drop(evidence);
  await seeText(page, "his secret");
  expect(segmentsIn(ledger.dir)).toEqual([]);
});

test("an erasure during an outage of the key store completes on the open page", async () => {
  const s3 = await startS3();
  const { ledger, admin, openAdmin } = await startLedger([], s3.envFor("erasure"));
  await admin.put("1", "v", { subject: "ann" });
  const page = await openAdmin();
  await lookUp(page, "ann");
  await prepareErasure(page);
  await s3.kill();
  await confirm(page, "Erase");
  await stateOf(page, "Erasure in progress").waitFor();
  await rowOf(page, "Erasures", "Erasure in progress").waitFor();

  await s3.start();
  await stateOf(page, "Erased").waitFor();
  await rowOf(page, "Erasures", "Erased").waitFor();
  // The response to the erasure had only a pending receipt.
  const { text } = await download(button(page, "Download the receipt"));
  expect(await checkErasureReceipt(text, ledger.key)).toMatchObject({ subject: "ann" });
});
