/**
 * `etcdctl ls`: lists the keys and folders directly below a prefix, treating a separator in key names as a path
 * separator.
 */

import { binaryText, bytesMember, compareBytes, hasPrefix } from "@etcd-ts/data";
import { joined, keysBelow } from "@etcd-ts/proto";
import { type Command, numberFlag, switchFlag, textFlag } from "../../cli/index.ts";
import { usageError } from "../../ports/index.ts";
import { hexText } from "../../print/index.ts";
import { bytesOf, terminalText } from "../../text/index.ts";
import type { Session } from "../session.ts";
import { sourceOfFlags, warnIfNotExported, withSource } from "../sources/open-source.ts";
import type { ReadOptions, Source } from "../sources/source.ts";
import { fromFlags, sourceHelp } from "../sources/source-name.ts";
import { countedKeys, dataCommand, prefixArgument } from "./data-command.ts";

interface Level {
  readonly prefix: Uint8Array;
  readonly separator: Uint8Array;
}

/** A key, or a folder with the number of keys below it at any depth. */
interface LevelEntry {
  readonly name: Uint8Array;
  readonly keyCount?: number;
}

/** Defines the command `etcdctl ls`. */
export const lsCommand: Command<Session> = dataCommand({
  use: "ls [options] [prefix]",
  short: "Lists one level of keys, with the number of keys in each folder",
  long: `Lists the keys and folders directly below a prefix. The server counts the keys of a large folder without sending them.
If the prefix matches nothing but the folder of that name, that folder is listed.

${sourceHelp}`,
  flags: [
    switchFlag("recursive", "List all keys below the prefix, instead of one level", { short: "r" }),
    textFlag("separator", "Text that ends the name of a folder", { preset: "/" }),
    numberFlag("rev", "Revision to list (default: the latest)"),
    ...fromFlags,
  ],
  ignoredFlags: [],
  async run(session) {
    const prefix = prefixArgument(session, "ls");
    const separator = bytesOf(session.flags.text("separator"));
    if (separator.length === 0) throw usageError("--separator must not be empty");

    const format = session.format === "json" ? entryJson : entryText;
    const spell = session.flags.isOn("hex") ? hexText : terminalText;
    const choice = { ...sourceOfFlags(session), readableKey: prefix, followsLatest: true };
    await withSource(session, choice, async (source) => {
      let isEmpty = true;
      const list = session.flags.isOn("recursive") ? listKeys : listFolder;
      for await (const entry of list(source, { prefix, separator })) {
        isEmpty = false;
        session.shell.out(`${format(entry, spell)}\n`);
      }

      if (isEmpty) warnIfNotExported(session, { source, key: prefix });
    });
  },
});

function entryText({ name, keyCount }: LevelEntry, spell: typeof hexText): string {
  return keyCount === undefined ? spell(name) : `${spell(name)}\t${countedKeys(keyCount)}`;
}

function entryJson({ name, keyCount }: LevelEntry): string {
  return keyCount === undefined
    ? `{${bytesMember("key", name)}}`
    : `{${bytesMember("prefix", name)},"keys":${keyCount}}`;
}

/**
 * Yields the keys and folders directly below a prefix, in key order. If the prefix `/app` matches only the folder
 * `/app/`, yields the entries of that folder instead.
 */
export async function* listFolder(source: Source, { prefix, separator }: Level): AsyncGenerator<LevelEntry> {
  const entries = listLevel(source, { prefix, separator });
  const first = (await entries.next()).value;
  const second = (await entries.next()).value;
  if (first === undefined) return;

  const isOwnFolder = compareBytes(first.name, joined([prefix, separator])) === 0;
  if (isOwnFolder && second === undefined) return yield* listLevel(source, { prefix: first.name, separator });

  yield first;
  if (second !== undefined) yield second;
  yield* entries;
}

async function* listKeys(source: Source, { prefix }: Level): AsyncGenerator<LevelEntry> {
  for await (const { key } of source.read(keysBelow(prefix), { keysOnly: true })) yield { name: key };
}

/**
 * Reads the names in one pass, because Go's etcd counts to the end of the range for each new read. If a whole page lies
 * in one folder, that folder is counted by the server, and the rest of it is skipped.
 */
async function* listLevel(source: Source, { prefix, separator }: Level): AsyncGenerator<LevelEntry, undefined> {
  const separatorText = binaryText(separator);
  let folder: { name: Uint8Array; keyCount: number } | undefined;

  const skip: ReadOptions["skip"] = async (pageStart) => {
    if (folder === undefined || source.count === undefined || !hasPrefix(pageStart, folder.name)) return undefined;

    const range = keysBelow(folder.name);
    folder.keyCount = await source.count(range);
    return { rangeEnd: range.rangeEnd, keyCount: folder.keyCount };
  };

  for await (const { key } of source.read(keysBelow(prefix), { keysOnly: true, skip })) {
    if (folder === undefined || !hasPrefix(key, folder.name)) {
      if (folder !== undefined) yield folder;
      const at = binaryText(key).indexOf(separatorText, prefix.length);
      folder = at < 0 ? undefined : { name: key.subarray(0, at + separator.length), keyCount: 0 };
    }

    if (folder === undefined) yield { name: key };
    else folder.keyCount++;
  }

  if (folder !== undefined) yield folder;
  return undefined;
}
