/**
 * Turns a JSON or YAML map into keys. A YAML alias shares its node with the anchor, so the expansion of the tree is
 * bounded here.
 */
import { encodeText } from "../keys/index.ts";
import { isEncodedText, paddedBytes } from "./base64-signs.ts";
import { type FileContent, type FileEntry, plainEntry } from "./file-entry.ts";
import { KeyFileError, quoted } from "./key-file-error.ts";

/** A value, or the members of a map or a list. The members of a list are named by their index. */
export type MapNode = Uint8Array | readonly MapMember[];

/** A name in a map, its content, and the line on which the file defines it. */
export interface MapMember {
  readonly name: Uint8Array;
  readonly node: MapNode;
  readonly line: number;
  /** Whether it is an item of a list. */
  readonly isItem?: boolean;
}

/** The choices that affect how a map is read. */
export interface MapOptions {
  /** Whether nested maps and lists become paths. Otherwise they are an error. */
  readonly isNested: boolean;
  /** Whether the user has named the format, so that a map that looks like Base64 is taken as text. */
  readonly isFormatGiven: boolean;
}

/** The position of a map in the tree. Within a copy that an alias makes, `aliasLine` is the line of that alias. */
interface Place {
  readonly path?: Uint8Array;
  readonly depth: number;
  readonly aliasLine?: number;
}

/** Maximum levels of maps and lists. */
const depthMax = 32;
/** Maximum number of members that aliases may add to those that the file spells out. */
export const copiedMembersMax = 1_000_000;
/** Maximum bytes of all keys and values, with every alias and path counted at its full length. */
const expandedBytesMax = 256 * 1024 * 1024;

const slash = 0x2f;
const decoder = new TextDecoder();

/** Returns a name as an error message shows it. */
export function quotedName(name: Uint8Array): string {
  return quoted(decoder.decode(name.subarray(0, 400)));
}

/** Returns the members of a list, which are named 0, 1 and so on. */
export function listMembers(items: readonly Omit<MapMember, "name">[]): MapMember[] {
  return items.map((item, index) => ({ ...item, name: encodeText(String(index)), isItem: true }));
}

/** Returns a key for each value in the tree. Throws `KeyFileError`. */
export function flattenMap(root: readonly MapMember[], { isNested, isFormatGiven }: MapOptions): FileContent {
  const entries: FileEntry[] = [];
  const visited = new Set<MapNode>();
  let copiedMembers = 0;
  let bytes = 0;
  let emptyCount = 0;

  const visit = (members: readonly MapMember[], place: Place) => {
    for (const member of members) {
      const { node } = member;
      const line = place.aliasLine ?? member.line;
      const key = joinPath(place.path, member.name);
      const refuse = (problem: string) => new KeyFileError(line, problem);

      bytes += key.length + (node instanceof Uint8Array ? node.length : 0);
      if (place.aliasLine !== undefined) copiedMembers++;
      if (bytes > expandedBytesMax) throw refuse("the keys and values exceed 256 MiB, with aliases; split the file");
      if (copiedMembers > copiedMembersMax) throw refuse("aliases add more than a million keys; split the file");

      if (node instanceof Uint8Array) {
        entries.push(plainEntry({ key, value: node, line }));
        continue;
      }

      const advice = "pass --nested to import it as paths, or quote it to keep it as one value";
      if (!isNested) throw refuse(`the value of ${quotedName(key)} is a map or a list; ${advice}`);
      if (place.depth === depthMax) throw refuse(`the map is nested more than ${depthMax} levels deep`);
      if (node.length === 0) emptyCount++;

      const isCopy = visited.has(node);
      visited.add(node);
      visit(node, { path: key, depth: place.depth + 1, ...(isCopy && { aliasLine: line }) });
    }
  };

  visit(root, { depth: 1 });
  if (!isFormatGiven) refuseBase64(entries);
  return { entries, warnings: emptyCount > 0 ? [`empty maps and lists give no key; the file has ${emptyCount}`] : [] };
}

/** Appends a name to a path, with one slash between them. A name at the top level has no path. */
function joinPath(path: Uint8Array | undefined, name: Uint8Array): Uint8Array {
  if (path === undefined) return name;

  const head = path.at(-1) === slash ? path.subarray(0, -1) : path;
  const tail = name[0] === slash ? name.subarray(1) : name;
  const key = new Uint8Array(head.length + 1 + tail.length);
  key.set(head);
  key[head.length] = slash;
  key.set(tail, head.length + 1);
  return key;
}

/** Throws for a map such as `get -w json | jq '.kvs | from_entries'` makes. */
function refuseBase64(entries: readonly FileEntry[]): void {
  const isEncoded = ({ key, value }: FileEntry) =>
    key.length > 0 && isEncodedText(decoder.decode(key)) && paddedBytes(decoder.decode(value)) !== undefined;
  if (entries.length === 0 || !entries.every(isEncoded)) return;

  const advice = 'import the output of "get -w json" itself, or pass --format json or --format yaml if they are text';
  throw new KeyFileError(entries[0]!.line, `all keys and values look like Base64; ${advice}`);
}
