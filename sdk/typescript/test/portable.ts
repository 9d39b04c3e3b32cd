import { onTestFinished } from "vitest";
import { native } from "../dist/base/native.js";

/** Makes the SDK hash and verify as it does outside Node.js, until the test ends. */
export function withoutNative(): void {
  const saved = { ...native };
  for (const name of Object.keys(saved)) Reflect.deleteProperty(native, name);
  onTestFinished(() => void Object.assign(native, saved));
}
