/**
 * Parses YAML configuration files. The library is loaded on first use, because most members are configured with flags.
 */
import { createRequire } from "node:module";

type Yaml = typeof import("yaml");

/** Parses a YAML document, with every scalar as a string. Throws on invalid YAML. */
export function parseYaml(text: string): unknown {
  const { parse } = createRequire(import.meta.url)("yaml") as Yaml;
  return parse(text, { schema: "failsafe", logLevel: "error" });
}
