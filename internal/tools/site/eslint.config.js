import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

// tsc finds undefined names, and knows the globals of Node.js and of browsers.
export default defineConfig(js.configs.recommended, ts.configs.strict, {
  rules: { "no-undef": "off" },
});
