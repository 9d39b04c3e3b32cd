import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

const MARKUP = "/^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML|srcdoc)$/";

export default defineConfig(js.configs.recommended, ts.configs.strict, {
  files: ["src/**"],
  rules: {
    "no-restricted-globals": ["error", "Buffer", "process"],
    "no-restricted-imports": [
      "error",
      { patterns: [{ group: ["node:*", "**/sdk/**"], message: "Use only scribe-ledger." }] },
    ],
    "no-restricted-syntax": [
      "error",
      {
        selector: `:matches(Identifier, JSXIdentifier)[name=${MARKUP}]`,
        message: "Users' text must stay text.",
      },
    ],
  },
});
