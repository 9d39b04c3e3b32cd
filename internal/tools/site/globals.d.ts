// Declares the used parts of the packages that have no types of their own.

declare module "@11ty/eleventy" {
  interface Config {
    setLibrary(format: string, library: unknown): void;
    addFilter(name: string, filter: (...args: string[]) => unknown): void;
    addGlobalData(name: string, value: unknown): void;
    addTemplate(path: string, content: string, data: object): void;
  }

  export default class Eleventy {
    constructor(
      input: string,
      output: string,
      options: { quietMode: boolean; configPath: false; config(config: Config): void },
    );
    write(): Promise<unknown>;
  }
}

declare const mermaid: { initialize(options: object): void; run(): Promise<void> };
