/** Reads a YAML map. Every scalar is text, so `no`, `1.10` and `007` stay as they were typed. */
import type { Pair, ParsedNode, Scalar, YAMLMap, YAMLSeq } from "yaml";
import { binaryText } from "../keys/index.ts";
import { base64Field, type FieldPlace, type FileContent, textField } from "./file-entry.ts";
import { KeyFileError } from "./key-file-error.ts";
import {
  copiedMembersMax,
  flattenMap,
  listMembers,
  type MapMember,
  type MapNode,
  type MapOptions,
  quotedName,
} from "./map-tree.ts";

type Yaml = typeof import("yaml");
type ParsedPair = Pair<ParsedNode, ParsedNode | null>;

const standardTag = "tag:yaml.org,2002:";
const noBreakAdvice = "the line has a no-break space (U+00A0), which YAML takes as text; replace it with a space";

/** Loads the YAML parser and reads the text. Rejects with `KeyFileError`. */
export async function readYamlMap(text: string, options: MapOptions): Promise<FileContent> {
  return flattenMap(await readYamlTree(text, 'an export, JSON, or YAML lines such as "key: value"'), options);
}

/** Returns the members of the text's top-level map. `expected` describes that map for an error message. */
export async function readYamlTree(text: string, expected: string): Promise<MapMember[]> {
  const yaml = await import("yaml");
  const { isMap, isScalar, LineCounter, parseAllDocuments } = yaml;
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
  if (error !== undefined) {
    const line = lineAt(error.pos[0]);
    const hasNoBreakSpace = text
      .slice(lineCounter.lineStarts[line - 1], lineCounter.lineStarts[line])
      .includes("\u00a0");
    throw new KeyFileError(line, `invalid YAML: ${error.message}${hasNoBreakSpace ? `; ${noBreakAdvice}` : ""}`);
  }

  const roots = documents.flatMap(({ contents }) => contents ?? []);
  const [root, second] = roots.filter((node) => !isScalar(node) || node.source !== "");
  if (second) throw new KeyFileError(lineAt(second.range[0]), "a second YAML document begins; use one for each file");
  if (!isMap(root)) throw new KeyFileError(lineAt(root?.range[0] ?? 0), `expected ${expected}`);

  return new TreeBuilder(yaml, lineAt).membersOf(root.items);
}

/** Converts the nodes of a document in their order, so that an alias can refer only to a node that is complete. */
class TreeBuilder {
  readonly #yaml: Yaml;
  readonly #lineAt: (offset: number) => number;
  readonly #anchors = new Map<string, MapNode>();
  /** The nodes that are lists, which cannot be merged into a map. */
  readonly #lists = new Set<MapNode>();
  #mergedCount = 0;

  constructor(yaml: Yaml, lineAt: (offset: number) => number) {
    this.#yaml = yaml;
    this.#lineAt = lineAt;
  }

  /** Returns the members of a map. A merge key (`<<`) adds those members of other maps whose names are not taken. */
  membersOf(pairs: readonly ParsedPair[]): MapMember[] {
    const members = new Map<string, MapMember>();
    const merged: MapMember[][] = [];

    for (const { key, value } of pairs) {
      const line = this.#lineAt(key.range[0]);
      const name = this.#nodeOf(key, { name: "the key", line });
      if (!(name instanceof Uint8Array)) throw new KeyFileError(line, "the key is a map or a list; quote it");

      const node = this.#nodeOf(value, { name: `the value of ${quotedName(name)}`, line });
      const unquoted = this.#yaml.isScalar(key) && key.type === "PLAIN" ? key.source : "";
      if (unquoted.startsWith("\u00a0")) throw new KeyFileError(line, noBreakAdvice);
      if (unquoted === "<<") {
        merged.push(this.#merged(node, line));
        continue;
      }

      const earlier = members.get(binaryText(name));
      if (earlier) throw new KeyFileError(line, `${quotedName(name)} is already defined on line ${earlier.line}`);
      members.set(binaryText(name), { name, node, line });
    }

    for (const member of merged.flat()) {
      if (!members.has(binaryText(member.name))) members.set(binaryText(member.name), member);
    }
    return [...members.values()];
  }

  #merged(node: MapNode, line: number): MapMember[] {
    const maps = node instanceof Uint8Array || !this.#lists.has(node) ? [node] : node.map((item) => item.node);
    return maps.flatMap((map) => {
      if (map instanceof Uint8Array || this.#lists.has(map)) {
        throw new KeyFileError(line, '"<<" merges only maps; quote it if it is the name of a key');
      }

      this.#mergedCount += map.length;
      if (this.#mergedCount > copiedMembersMax) {
        throw new KeyFileError(line, "merge keys add more than a million keys; split the file");
      }
      return map.map((member) => ({ ...member, line }));
    });
  }

  #nodeOf(parsed: ParsedNode | null, place: FieldPlace): MapNode {
    const refuse = (problem: string) => new KeyFileError(place.line, `${place.name} ${problem}`);
    if (parsed === null) throw refuse('is missing; write "" for an empty one');
    if (this.#yaml.isAlias(parsed)) {
      const anchored = this.#anchors.get(parsed.source);
      if (anchored === undefined) throw refuse('is an alias without an anchor; quote text that begins with "*"');
      return anchored;
    }

    const node = this.#yaml.isScalar(parsed) ? scalarBytes(parsed, place) : this.#collectionOf(parsed, place);
    if (parsed.anchor !== undefined) this.#anchors.set(parsed.anchor, node);
    return node;
  }

  #collectionOf(parsed: YAMLMap.Parsed | YAMLSeq.Parsed, place: FieldPlace): MapNode {
    if (parsed.tag !== undefined && !/^tag:yaml\.org,2002:(map|seq)$/.test(parsed.tag)) {
      throw new KeyFileError(place.line, `${place.name} has a YAML tag; remove it, or quote the value`);
    }
    if (this.#yaml.isMap(parsed)) return this.membersOf(parsed.items);

    const items = parsed.items.map((item) => {
      const line = this.#lineAt(item.range[0]);
      return { node: this.#nodeOf(item, { name: "the list item", line }), line };
    });
    const list = listMembers(items);
    this.#lists.add(list);
    return list;
  }
}

function scalarBytes({ source, tag, anchor, type }: Scalar.Parsed, place: FieldPlace): Uint8Array {
  if (tag === `${standardTag}binary`) return base64Field(source, place);

  // Reject custom tags and bare anchors, because YAML would read an unquoted password such as !secret or &secret as an
  // empty value.
  const isBareAnchor = anchor !== undefined && type === "PLAIN" && source === "";
  if (isBareAnchor || (tag !== undefined && !tag.startsWith(standardTag))) {
    throw new KeyFileError(place.line, `${place.name} is a YAML tag or anchor; quote text that begins with "!" or "&"`);
  }
  return textField(source, place);
}
