/**
 * Parses YAML configuration files. The library is loaded on first use, because most members are configured with flags.
 */
import { createRequire } from "node:module";

type Yaml = typeof import("yaml");

/**
 * Parses a YAML document, with every scalar as a string. As in etcd, the last value of a repeated key wins. Throws on invalid
 * YAML. Also throws in two cases in which etcd would silently drop whole groups of settings: another non-empty document, and a section
 * that is repeated with different content.
 */
export function parseYaml(text: string): unknown {
  const yaml = createRequire(import.meta.url)("yaml") as Yaml;
  const options = { schema: "failsafe", logLevel: "error", uniqueKeys: false, merge: true } as const;
  const [document, ...others] = yaml.parseAllDocuments(text, options);
  if (document === undefined) return null;

  const [error] = document.errors;
  if (error !== undefined) throw error;
  if (others.some((other) => other.toJS())) throw new Error('settings follow a "---" separator: remove it or them');

  const sections = new Map<string, string>();
  for (const { key, value } of yaml.isMap(document.contents) ? document.contents.items : []) {
    const name = JSON.stringify(key);
    const content = JSON.stringify(value);
    if ((sections.get(name) ?? content) !== content) throw new Error(`section ${name} appears twice: merge the two`);
    if (yaml.isMap(value)) sections.set(name, content);
  }
  return document.toJS();
}
