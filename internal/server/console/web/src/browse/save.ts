import type { Key } from "./keys.js";

/** Offers a file for download. Its type is fixed, so that the browser never renders it. */
export function saveFile(name: string, parts: BlobPart[]): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Derives a harmless file name from a key. */
export function fileName(key: Key, fallback: string): string {
  const name = new TextDecoder().decode(key).replace(/[^\p{L}\p{N}._]+/gu, "-");
  return name.slice(0, 80).replace(/^[-.]+|[-.]+$/g, "") || fallback;
}
