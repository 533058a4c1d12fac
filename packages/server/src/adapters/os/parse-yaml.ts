/**
 * Parses YAML configuration files. The library is loaded on first use, because most members are configured with flags.
 */
import { createRequire } from "node:module";
import type { Document, YAMLError } from "yaml";

type Yaml = typeof import("yaml");

const options = { schema: "failsafe", logLevel: "error", uniqueKeys: false, merge: true } as const;
/** Maximum number of lines that `parseLeniently` repairs. Each repair parses the file again. */
const repairsMax = 500;
/** An indentation that is deeper than that of any section. */
const deepIndent = " ".repeat(40);

/**
 * Parses a YAML document, with every scalar as a string. As in etcd, the last value of a repeated key wins. Throws on
 * invalid YAML. Also throws in two cases in which etcd would silently drop whole groups of settings: another non-empty
 * document, and a section that is repeated with different content.
 */
export function parseYaml(text: string): unknown {
  const yaml = createRequire(import.meta.url)("yaml") as Yaml;
  const [document, ...others] = parseLeniently(yaml, text);
  if (document === undefined) return null;
  if (others.some((other) => other.toJS())) throw new Error('settings follow a "---" separator: remove it or them');

  const sections = new Map<string, string>();
  for (const { key, value } of yaml.isMap(document.contents) ? document.contents.items : []) {
    const name = JSON.stringify(key);
    const content = JSON.stringify(value?.toJS(document));
    if ((sections.get(name) ?? content) !== content) throw new Error(`section ${name} appears twice: merge the two`);
    if (yaml.isMap(value)) sections.set(name, content);
  }
  return document.toJS();
}

/**
 * Parses a text that may need the repairs of `repaired`. If they do not help, throws the error of the text as it was
 * written.
 */
function parseLeniently(yaml: Yaml, written: string): Document.Parsed[] {
  let firstError: YAMLError | undefined;
  let text: string | undefined = written;

  for (let repairs = 0; text !== undefined && repairs <= repairsMax; repairs++) {
    const documents: Document.Parsed[] = yaml.parseAllDocuments(text, options);
    const error = documents[0]?.errors[0];
    if (error === undefined) return documents;

    firstError ??= error;
    text = repaired(text, error);
  }
  throw firstError!;
}

/**
 * Adds the white space that YAML 1.2 requires and etcd's parser does not: before a line that continues brackets or
 * quotes, and before a comment. It changes no value. Returns undefined for any other error.
 */
function repaired(text: string, { message, pos: [at] }: YAMLError): string | undefined {
  if (message.startsWith("Comments must be separated")) return `${text.slice(0, at)} ${text.slice(at)}`;
  if (!/^(Flow (sequence|map) in block collection|Missing closing .quote)/.test(message)) return undefined;

  // The error is at the start of the offending line, or at the end of the line before it.
  const nextAt = at + text.slice(at).search(/\S|$/);
  const lineAt = text.lastIndexOf("\n", nextAt) + 1;
  const isIndented = text.startsWith(deepIndent, lineAt);
  return nextAt === text.length || isIndented ? undefined : text.slice(0, lineAt) + deepIndent + text.slice(lineAt);
}
