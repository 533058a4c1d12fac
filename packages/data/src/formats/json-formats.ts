/**
 * Detects and reads the key file formats that are JSON documents. If a file fits two formats that would yield different
 * keys, it is rejected instead of guessing the format.
 */
import { ExportReader, recordFields } from "./export-reader.ts";
import { base64Field, countField, type FileContent, type FileEntry, plainEntry, textField } from "./file-entry.ts";
import { KeyFileError, quoted } from "./key-file-error.ts";
import { flattenMap, listMembers, type MapMember, type MapNode } from "./map-tree.ts";
import { type JsonNode, parseJson } from "./parse-json.ts";

type JsonFormat = "export" | "json" | "get" | "consul";

/** The fields of the output of `get -w json`, at the top level. */
const getFields: ReadonlySet<string> = new Set(["header", "kvs", "more", "count"]);
const selectionReason = "the file is a selection of records, so it may be cut off";

/** Parses non-blank text in `givenFormat`, or else in the format detected from its content. Throws `KeyFileError`. */
export function readJsonFormat(
  text: string,
  { givenFormat, isNested }: { readonly givenFormat: JsonFormat | undefined; readonly isNested: boolean },
): FileContent {
  const nodes = parseJson(text);
  const root = nodes[0]!;
  const format = givenFormat ?? formatOf(root, nodes.length);
  const isFormatGiven = givenFormat !== undefined;
  if (isNested && format !== "json") throw notAMap(root.line, format);

  const records = nodes.flatMap((node) => (node.kind === "array" ? node.items : node));
  if (format === "export") return readRecords(records, new ExportReader({ isFormatGiven }));
  if (format === "consul") {
    const isWhole = nodes.length === 1 && root.kind === "array";
    return { ...readConsul(records), ...(!isWhole && { partialReason: selectionReason }) };
  }

  const isSelection = format === "get" && (root.kind === "array" || membersOf(root).has("key"));
  if (isSelection) return { entries: records.map(keyValueOf), partialReason: selectionReason, warnings: [] };

  if (nodes[1] !== undefined) throw new KeyFileError(nodes[1].line, "data follows the end of the JSON document");
  if (format === "json") return flattenMap(mapMembers(root), { isNested, isFormatGiven });

  const content = readGetOutput(root);
  const { entries } = content;
  if (!isFormatGiven && entries.length > 0 && entries.every(({ value }) => value.length === 0)) {
    const advice = "if the values are meant to be empty, pass --format get";
    throw new KeyFileError(root.line, `no key has a value, as in the output of "get --keys-only"; ${advice}`);
  }
  return content;
}

/** Returns the error for `--nested` with a file that is not a map. */
export function notAMap(line: number, format: string): KeyFileError {
  const advice = "omit --nested, or add --format json if it is a map";
  return new KeyFileError(line, `the file has the format "${format}", which is not nested; ${advice}`);
}

function formatOf(root: JsonNode, valueCount: number): JsonFormat {
  if (root.kind === "array") {
    const [first] = root.items;
    if (first === undefined || membersOf(first).has("flags")) return "consul";
    if (membersOf(first).has("etcd_export")) return "export";

    const advice =
      "pass --format get if its keys and values are Base64, --format consul if only its values are, " +
      "or --format export if they are text";
    throw new KeyFileError(first.line, `the list lacks the "flags" of a Consul export; ${advice}`);
  }

  const members = membersOf(root);
  if (members.has("etcd_export") || members.has("etcd_export_end")) return "export";
  if (members.get("kvs")?.kind === "array") return "get";

  const header = members.get("header");
  if (header?.kind === "object" && header.members.has("revision")) return "get";

  const has = (name: string) => members.has(name) || members.has(`${name}_base64`);
  if (members.size === 3 && ["key", "flags", "value"].every((name) => members.has(name))) {
    if (valueCount > 1) return "consul";

    const advice = "pass --format consul or --format json";
    throw new KeyFileError(root.line, `this is either one key of a Consul export, or a map of three keys; ${advice}`);
  }

  if (has("key") && (valueCount > 1 || members.has("mod_revision"))) return "export";
  if (has("key") && has("value") && [...members.keys()].every((name) => recordFields.has(name))) {
    const advice = "pass --format export (text), --format get (Base64) or --format json";
    throw new KeyFileError(root.line, `this is either one key, or a map with the keys "key" and "value"; ${advice}`);
  }
  return "json";
}

/** Reads an export that was reformatted or filtered, for example by jq. */
function readRecords(nodes: readonly JsonNode[], reader: ExportReader): FileContent {
  const entries = nodes.flatMap((node) => reader.read(fieldsOf(node), node.line) ?? []);
  return { ...reader.finish(), entries };
}

function mapMembers(map: JsonNode): MapMember[] {
  return [...membersOf(map)].map(([key, node]) => {
    const { line } = node;
    const name = textField(key, { name: "the key", line });
    return { name, node: mapNodeOf(node, `the value of ${quoted(key)}`), line };
  });
}

function mapNodeOf(node: JsonNode, name: string): MapNode {
  const { line } = node;
  if (node.kind === "object") return mapMembers(node);
  if (node.kind === "array") {
    return listMembers(node.items.map((item) => ({ node: mapNodeOf(item, "the list item"), line: item.line })));
  }

  if (node.kind === "null") throw new KeyFileError(line, `${name} is null; write "" for an empty value`);
  return textField(node.text, { name, line });
}

function readConsul(records: readonly JsonNode[]): FileContent {
  let flaggedCount = 0;
  const entries = records.map((node) => {
    const { line } = node;
    const { key, value, flags } = fieldsOf(node);
    if (Number(flags ?? 0) !== 0) flaggedCount++;

    return plainEntry({
      key: textField(key, { name: "key", line }),
      value: base64Field(value === null ? "" : value, { name: "value", line }),
      line,
    });
  });

  const warning = `etcd has no equivalent of Consul's flags, which are set on ${flaggedCount} of the keys`;
  return { entries, warnings: flaggedCount > 0 ? [warning] : [] };
}

/** Reads the output of `etcdctl get -w json`, which omits empty fields. */
function readGetOutput(root: JsonNode): FileContent {
  const members = membersOf(root);
  const kvs = members.get("kvs");
  if (kvs === undefined && !members.has("header")) throw new KeyFileError(root.line, "kvs is missing");

  const unknown = [...members.keys()].find((name) => !getFields.has(name));
  if (unknown !== undefined)
    throw new KeyFileError(root.line, `unknown field ${quoted(unknown)} in the output of "get"`);
  const entries = kvs === undefined ? [] : itemsOf(kvs).map(keyValueOf);

  const { more, count } = fieldsOf(root);
  const isPartial = more === true || Number(count) > entries.length;
  const warning = `the file has only ${entries.length} of the keys that "get" found`;
  return isPartial ? { entries, partialReason: warning, warnings: [warning] } : { entries, warnings: [] };
}

function keyValueOf(node: JsonNode): FileEntry {
  const { line } = node;
  const fields = fieldsOf(node);
  const count = (name: string) => countField(fields[name], { name, line });

  // Reject unknown fields, because a record with a misspelled "value" field would otherwise be read as having an empty
  // value.
  const unknown = Object.keys(fields).find((name) => !recordFields.has(name) || name.endsWith("_base64"));
  if (unknown !== undefined) throw new KeyFileError(line, `unknown field ${quoted(unknown)}`);

  const lease = membersOf(node).get("lease") ?? { text: "0" };
  if (!("text" in lease) || !/^-?\d{1,19}$/.test(lease.text))
    throw new KeyFileError(line, "lease must be a decimal ID");

  return {
    key: base64Field(fields["key"], { name: "key", line }),
    value: base64Field(fields["value"] ?? "", { name: "value", line }),
    createRevision: count("create_revision"),
    modRevision: count("mod_revision"),
    version: count("version"),
    lease: BigInt(lease.text),
    line,
  };
}

/** Returns the members of an object, with scalars as JavaScript values. */
function fieldsOf(node: JsonNode): Record<string, unknown> {
  return Object.fromEntries([...membersOf(node)].map(([name, member]) => [name, scalarOf(member)]));
}

function scalarOf(node: JsonNode): unknown {
  if (node.kind === "string") return node.text;
  if (node.kind === "null") return null;
  if (node.kind !== "literal") return node;
  return /\d/.test(node.text) ? Number(node.text) : node.text === "true";
}

function membersOf(node: JsonNode): ReadonlyMap<string, JsonNode> {
  if (node.kind !== "object") throw new KeyFileError(node.line, "expected a JSON object");
  return node.members;
}

function itemsOf(node: JsonNode): readonly JsonNode[] {
  if (node.kind !== "array") throw new KeyFileError(node.line, "expected a JSON array");
  return node.items;
}
