import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

// Paths are relative to the repository, so that the example is checked too.
export default defineConfig(
  js.configs.recommended,
  ts.configs.strict,
  {
    // A missing await would skip a check. These rules need types, which makes them slow.
    files: ["sdk/typescript/src/**/*.ts"],
    languageOptions: {
      parserOptions: { project: "tsconfig.build.json", tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-misused-promises": ["error", { checksVoidReturn: false }],
    },
  },
  {
    // The main entry also runs in browsers.
    files: ["sdk/typescript/src/**/*.ts"],
    ignores: ["sdk/typescript/src/node/**"],
    rules: {
      "no-restricted-imports": [
        "error",
        { patterns: [{ group: ["node:*"], allowTypeImports: true }] },
      ],
      "no-restricted-globals": ["error", "Buffer", "process"],
    },
  },
  {
    files: ["**/*.mjs", "**/*.jsx"],
    languageOptions: {
      globals: {
        AbortSignal: "readonly",
        DOMException: "readonly",
        Buffer: "readonly",
        console: "readonly",
        process: "readonly",
      },
    },
  },
);
