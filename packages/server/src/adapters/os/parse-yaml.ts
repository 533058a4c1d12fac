/** YAML of config files. The library is loaded when the first file is read: most members are started with flags. */
import { createRequire } from "node:module";

type Yaml = typeof import("yaml");

/** Reads a document; every value is text as it was written, without its quotes. Throws when it is not YAML. */
export function parseYaml(text: string): unknown {
  const { parse } = createRequire(import.meta.url)("yaml") as Yaml;
  return parse(text, { schema: "failsafe", logLevel: "error" });
}
