// Detects the runtime and built-in types. Test environments such as jsdom mix the globals of two
// realms, so neither `location` nor `instanceof` is reliable.

interface Process {
  versions?: { node?: string; electron?: string; undici?: string; bun?: string; deno?: string };
  /** Set by Node.js while the listeners of "exit" run. */
  _exiting?: boolean;
  /** A bundler's or a Worker's substitute for the process may lack it. */
  getBuiltinModule?(id: string): unknown;
  on(event: "beforeExit" | "exit", listener: () => void): void;
}

/** Returns the process of Node.js or of a compatible runtime. */
export function nodeProcess(): Process | undefined {
  const { process } = globalThis as { process?: Process };
  return process?.versions?.node ? process : undefined;
}

/** Reports whether the runtime is Node.js itself, and not one that imitates or embeds it. */
export function isNodeJs(): boolean {
  const process = nodeProcess();
  const { undici, bun, deno, electron } = process?.versions ?? {};
  const isWorker = globalThis.navigator?.userAgent === "Cloudflare-Workers";
  return !!process?.getBuiltinModule && !!undici && !(bun || deno || electron || isWorker);
}

/** Loads a module of Node.js, which must exist. An import would break bundles for other runtimes. */
export function builtIn<Module>(id: `node:${string}`): Module {
  return nodeProcess()?.getBuiltinModule?.(id) as Module;
}

/** Reports whether the global `fetch` is that of a browser. */
export function isBrowser(): boolean {
  const versions = nodeProcess()?.versions;
  return "location" in globalThis && (!versions || !!versions.electron);
}

export function hasTag(value: unknown, tag: string): boolean {
  return Object.prototype.toString.call(value) === `[object ${tag}]`;
}

/**
 * Reports whether a value is an object of a built-in class or its subclass, from any realm.
 * `method` must be one of that class that throws for other objects.
 */
export function isBuiltIn(value: unknown, Class: new () => object, method: () => unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (value instanceof Class) return true;
  const tag = (value as { [Symbol.toStringTag]?: unknown })[Symbol.toStringTag];
  if (tag === undefined || tag === Class.name) return hasTag(value, Class.name);
  // A subclass can replace the tag. This test comes last, because an exception is slow.
  try {
    method.call(value);
    return true;
  } catch {
    return false;
  }
}

export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || hasTag(value, "Uint8Array");
}

export function isBlob(value: unknown): value is Blob {
  return hasTag(value, "Blob") || hasTag(value, "File");
}

export function isDate(value: unknown): value is Date {
  return hasTag(value, "Date");
}
