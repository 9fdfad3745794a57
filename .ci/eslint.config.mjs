// For `.ci/lint`. The scripts of a page are joined into one module, so each names what it takes from the others and gives to them.
import { createRequire } from "node:module";

const js = createRequire(`${process.env.ESLINT_TOOLS}/`)("@eslint/js");

export default [
  { ...js.configs.recommended, languageOptions: { sourceType: "script" } },
  // The applications of the benchmark run on Node.js.
  {
    files: ["sim/host/benches/**"],
    languageOptions: { sourceType: "commonjs", globals: { console: "readonly", process: "readonly" } },
  },
  { files: ["sim/host/benches/bugs/**/*.mjs"], languageOptions: { sourceType: "module", globals: { URL: "readonly" } } },
];
