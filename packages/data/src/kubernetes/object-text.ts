/** Rewrites the indented JSON of a decoded object. Both functions keep integers of any size exact. */
import { controlCharacters, escapeJsonControls } from "../lines/index.ts";

/**
 * Returns the indented JSON of an object without `metadata.managedFields`, which changes with most writes and fills a
 * diff.
 */
export function withoutManagedFields(json: string): string {
  const lines = json.split("\n");
  const metadata = lines.indexOf('  "metadata": {');
  const metadataEnd = lines.findIndex((line, at) => at > metadata && line.startsWith("  }"));
  const start = lines.indexOf('    "managedFields": [', metadata);
  if (metadata < 0 || start < 0 || start > metadataEnd) return json;

  const end = lines.findIndex((line, at) => at > start && line.startsWith("    ]"));
  const wasLastMember = end + 1 === metadataEnd;
  if (wasLastMember) lines[start - 1] = lines[start - 1]!.replace(/,$/, "");
  return lines.toSpliced(start, end + 1 - start).join("\n");
}

/**
 * Loads the YAML library, and returns a function that converts JSON to YAML without control characters or a final line
 * feed.
 */
export async function loadYamlWriter(): Promise<(json: string) => string> {
  const { isCollection, isScalar, parseDocument, visit } = await import("yaml");

  return (json) => {
    // kubectl reads YAML 1.1, in which strings such as `no` and `1:30` need quotes.
    const document = parseDocument(json, { compat: "yaml-1.1", intAsBigInt: true, uniqueKeys: false });
    visit(document, (_, node) => {
      if (isCollection(node)) node.flow = node.items.length === 0;
      if (!isScalar(node) || typeof node.value !== "string") return;

      // Only double quotes have escape sequences. For other strings, the library chooses the plainest form that is
      // safe.
      const needsQuotes = node.value === "<<" || node.value === "=" || node.value.search(controlCharacters) >= 0;
      if (!needsQuotes) delete node.type;
    });

    const options = { lineWidth: 0, indentSeq: false, doubleQuotedAsJSON: true };
    return escapeJsonControls(document.toString(options)).replace(/\n$/, "");
  };
}
