/** Reads a flat YAML map. Every scalar is text, so `no`, `1.10` and `007` stay as they were typed. */
import type { ParsedNode, Scalar } from "yaml";
import { base64Field, type FieldPlace, type FileContent, plainEntry, textField } from "./file-entry.ts";
import { KeyFileError, quoted } from "./key-file-error.ts";

const standardTag = "tag:yaml.org,2002:";

/** Loads the YAML parser and reads the text. Rejects with `KeyFileError`. */
export async function readYamlMap(text: string): Promise<FileContent> {
  const { isAlias, isMap, isScalar, LineCounter, parseAllDocuments } = await import("yaml");
  const lineCounter = new LineCounter();
  const lineAt = (offset: number) => Math.max(1, lineCounter.linePos(offset).line);

  // Disable `uniqueKeys`, because the parser's own search for duplicate keys takes quadratic time.
  const documents = parseAllDocuments(text, {
    schema: "failsafe",
    uniqueKeys: false,
    prettyErrors: false,
    lineCounter,
  });
  const [error] = documents.flatMap(({ errors }) => errors);
  if (error !== undefined) throw new KeyFileError(lineAt(error.pos[0]), `invalid YAML: ${error.message}`);

  const roots = documents.flatMap(({ contents }) => contents ?? []);
  const [root, second] = roots.filter((node) => !isScalar(node) || node.source !== "");
  if (second) throw new KeyFileError(lineAt(second.range[0]), "a second YAML document begins; use one for each file");
  if (!isMap(root)) {
    throw new KeyFileError(lineAt(root?.range[0] ?? 0), 'expected an export, JSON, or YAML lines such as "key: value"');
  }

  const anchors = new Map<string, Scalar.Parsed>();
  const bytesOf = (node: ParsedNode | null, place: FieldPlace): Uint8Array => {
    const scalar = isAlias(node) ? anchors.get(node.source) : node;
    const refuse = (problem: string) => new KeyFileError(place.line, `${place.name} ${problem}`);
    if (scalar === null) throw refuse('is missing; write "" for an empty one');
    if (scalar === undefined) throw refuse('is an alias without an anchor; quote text that begins with "*"');
    if (!isScalar(scalar)) throw refuse("is a map or a list; the map must be flat, so quote it or use a | block");

    if (scalar.anchor !== undefined) anchors.set(scalar.anchor, scalar);
    return scalarBytes(scalar, place);
  };

  const entries = root.items.map(({ key, value }) => {
    const line = lineAt(key.range[0]);
    return plainEntry({
      key: bytesOf(key, { name: "the key", line }),
      value: bytesOf(value, { name: `the value of ${quoted(String(key))}`, line }),
      line,
    });
  });
  return { entries, warnings: [] };
}

function scalarBytes({ source, tag, anchor, type }: Scalar.Parsed, place: FieldPlace): Uint8Array {
  if (tag === `${standardTag}binary`) return base64Field(source, place);

  // Reject custom tags and bare anchors, because YAML would read an unquoted password such as !secret or &secret as an empty value.
  const isBareAnchor = anchor !== undefined && type === "PLAIN" && source === "";
  if (isBareAnchor || (tag !== undefined && !tag.startsWith(standardTag))) {
    throw new KeyFileError(place.line, `${place.name} is a YAML tag or anchor; quote text that begins with "!" or "&"`);
  }
  return textField(source, place);
}
