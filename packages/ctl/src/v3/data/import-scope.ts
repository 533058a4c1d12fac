/** Decides which keys of its source an import reads, and under which prefix it writes and prunes them. */

import {
  hasPrefix,
  type KeyFile,
  type KeyRecord,
  moveKey,
  moveProblem,
  type PrefixMove,
  pruneProblem,
} from "@etcd-ts/data";
import { joined, keysBelow } from "@etcd-ts/proto";
import type { FlagValues } from "../../cli/index.ts";
import { commandError, usageError } from "../../ports/index.ts";
import { bytesOf, goQuote, prefixEnd } from "../../text/index.ts";
import { firstKeyOf } from "../sources/look-up-keys.ts";
import { readWithTtls } from "../sources/record-groups.ts";
import type { Source } from "../sources/source.ts";

const slash = "/".charCodeAt(0);

/** The keys of an import, under the names that they get in the cluster. */
export interface ImportScope {
  readonly targets: AsyncIterable<KeyRecord>;
  /** The `readableKey` for `openCluster`: the first key to import or, if there is none, the prefix. */
  readonly readableKey: Uint8Array;
  /** The number of keys, if it is known in advance. */
  readonly keyCount: number | undefined;
  /** The largest entry of the file, if it is among the keys to import. */
  readonly largest: KeyFile["largest"];
}

/**
 * Returns the prefixes in `--prefix` and `--dest-prefix`. Throws if they would let `--prune` delete more than the user
 * meant.
 */
export function moveOf(flags: FlagValues): PrefixMove {
  const from = flags.text("prefix");
  const to = flags.isSet("dest-prefix") ? flags.text("dest-prefix") : from;

  const prunes = flags.isOn("prune");
  if (prunes && !flags.isSet("prefix") && !flags.isSet("dest-prefix")) {
    throw usageError("--prune needs --prefix, which limits the keys that it may delete");
  }
  if (prunes && to === "" && !flags.isOn("all") && !flags.isOn("dry-run")) {
    throw usageError("the empty prefix covers every key; add --all to confirm that, or --dry-run to see the changes");
  }
  return { from: bytesOf(from), to: bytesOf(to) };
}

/**
 * Returns the keys to import. Throws if the source does not fit the prefixes, or cannot justify what `--prune` would
 * delete.
 */
export async function scopeOf(source: Source, move: PrefixMove, flags: FlagValues): Promise<ImportScope> {
  const { file } = source;
  const problem = flags.isOn("prune") && file !== undefined ? pruneProblem(file, move.from) : undefined;
  if (problem !== undefined) throw commandError(`cannot prune ${goQuote(move.to)}: ${problem}; ${pruneAdvice(source)}`);

  const firstKey = await firstKeyOf(source, move.from);
  if (firstKey === undefined) checkEmpty(source, move, flags);
  else if (flags.isSet("dest-prefix")) checkNewName(firstKey, move);

  const records = readWithTtls(source, keysBelow(move.from));
  const largest = file?.largest && hasPrefix(file.largest.key, move.from) ? file.largest : undefined;
  const emptyScopeKey = move.to.length > 0 ? move.to : (file?.header?.prefix ?? move.to);
  return {
    targets: flags.isSet("dest-prefix") ? moved(records, move) : records,
    readableKey: firstKey === undefined ? emptyScopeKey : moveKey(firstKey, move),
    keyCount: move.from.length === 0 ? file?.keyCount : undefined,
    largest: largest && { ...largest, key: moveKey(largest.key, move) },
  };
}

/** Throws if `--prune` would delete the neighbors of a folder, such as `/apple` for a source that has only `/app/…`. */
export async function checkNeighbors(source: Source, cluster: Source, { from, to }: PrefixMove): Promise<void> {
  if (to.length === 0 || to.at(-1) === slash) return;

  const folderOf = (prefix: Uint8Array) => joined([prefix, Uint8Array.of(slash)]);
  const neighborIn = async (keys: Source, prefix: Uint8Array) => {
    const before = { key: joined([prefix, Uint8Array.of(0)]), rangeEnd: folderOf(prefix) };
    const after = { key: prefixEnd(folderOf(prefix)), rangeEnd: prefixEnd(prefix) };
    for (const range of [before, after]) for await (const { key } of keys.read(range, { keysOnly: true })) return key;
    return undefined;
  };

  const isFolder =
    (await firstKeyOf(source, folderOf(from))) !== undefined && (await neighborIn(source, from)) === undefined;
  const neighbor = isFolder ? await neighborIn(cluster, to) : undefined;
  if (neighbor === undefined) return;

  const advice = `end the prefix with a slash, as in ${goQuote(folderOf(to))}`;
  throw commandError(`--prune would also delete ${goQuote(neighbor)}, which is outside the source's folder; ${advice}`);
}

/** Returns what to do about a file that cannot justify `--prune`. */
function pruneAdvice({ file }: Source): string {
  const exported = file?.partialReason === undefined ? file?.header?.prefix : undefined;
  return exported === undefined
    ? "leave out --prune, or import a complete file"
    : `to prune only what it covers, pass --prefix ${goQuote(exported)}`;
}

/**
 * Throws if a source without keys under the prefix is probably a mistake, such as a failed dump or a mistyped prefix.
 */
function checkEmpty({ file }: Source, { from, to }: PrefixMove, flags: FlagValues): void {
  if (flags.isOn("allow-empty")) return;

  if (from.length > 0 && file?.keyCount !== 0) {
    const advice = "--prefix selects keys, and --dest-prefix renames them";
    throw commandError(`the source has no key with the prefix ${goQuote(from)}; ${advice}`);
  }
  if (flags.isOn("prune")) {
    const advice = "nothing was deleted; to delete them all, add --allow-empty";
    throw commandError(`the source has no keys, so --prune would delete every key under ${goQuote(to)}; ${advice}`);
  }
}

function checkNewName(key: Uint8Array, move: PrefixMove): void {
  const problem = moveProblem(key, move);
  if (problem === undefined) return;

  const renaming = `${goQuote(key)} would become ${goQuote(moveKey(key, move))}, which ${problem}`;
  const lacksPrefix = move.from.length === 0 && key[0] === slash;
  const advice = lacksPrefix ? "name the part to replace, such as --prefix /" : 'end both with "/"';
  throw commandError(`${renaming}; --dest-prefix replaces --prefix, so ${advice}`);
}

async function* moved(records: AsyncIterable<KeyRecord>, move: PrefixMove): AsyncGenerator<KeyRecord> {
  for await (const record of records) yield { ...record, key: moveKey(record.key, move) };
}
