/**
 * `etcdctl ls`: lists the keys and folders directly below a prefix, treating a separator in key names as a path
 * separator.
 */

import { bytesMember } from "@etcd-ts/data";
import { type browsepb, compareBytes, joined } from "@etcd-ts/proto";
import { type Command, numberFlag, switchFlag, textFlag } from "../../cli/index.ts";
import { usageError } from "../../ports/index.ts";
import { hexText } from "../../print/index.ts";
import { bytesOf, terminalText } from "../../text/index.ts";
import { patternFlag } from "../get.ts";
import type { Session } from "../session.ts";
import { sourceOfFlags, warnIfNotExported, withSource } from "../sources/open-source.ts";
import { browseSource, patternHead, type Source } from "../sources/source.ts";
import { fromFlags, sourceHelp } from "../sources/source-name.ts";
import { countedKeys, dataCommand, prefixArgument } from "./data-command.ts";

/** Defines the command `etcdctl ls`. */
export const lsCommand: Command<Session> = dataCommand({
  use: "ls [options] [prefix]",
  short: "Lists one level of keys, with the number of keys in each folder",
  long: `Lists the keys and folders directly below a prefix. The server counts the keys of a large folder without sending them.
If the prefix matches nothing but the folder of that name, that folder is listed.
With --pattern, lists the keys that match, such as "tenants/*/plan".

${sourceHelp}`,
  flags: [
    switchFlag("recursive", "List all keys below the prefix, instead of one level", { short: "r" }),
    patternFlag,
    textFlag("separator", "Text that ends the name of a folder", { preset: "/" }),
    numberFlag("rev", "Revision to list (default: the latest)"),
    ...fromFlags,
  ],
  ignoredFlags: [],
  async run(session) {
    const { flags } = session;
    const argument = prefixArgument(session, "ls");
    const delimiter = bytesOf(flags.text("separator"));
    const isPattern = flags.isOn("pattern");
    if (delimiter.length === 0) throw usageError("--separator must not be empty");
    if (isPattern && (argument.length === 0 || flags.isOn("recursive")))
      throw usageError("--pattern needs one argument as pattern, and excludes --recursive");

    const list = (source: Source) => {
      if (isPattern) return browseSource(source, { pattern: argument, delimiter, keysOnly: true });
      if (flags.isOn("recursive")) return browseSource(source, { prefix: argument, keysOnly: true });
      return listFolder(source, { prefix: argument, delimiter });
    };

    const format = session.format === "json" ? itemJson : itemText;
    const spell = flags.isOn("hex") ? hexText : terminalText;
    const key = isPattern ? patternHead(argument) : argument;
    await withSource(session, { ...sourceOfFlags(session), readableKey: key }, async (source) => {
      let isEmpty = true;
      for await (const item of list(source)) {
        isEmpty = false;
        session.shell.out(`${format(item, spell)}\n`);
      }

      if (isEmpty) warnIfNotExported(session, { source, key });
    });
  },
});

function itemText({ kv, folder, count }: browsepb.BrowseItem, spell: typeof hexText): string {
  return kv === undefined ? `${spell(folder)}\t${countedKeys(count)}` : spell(kv.key);
}

function itemJson({ kv, folder, count }: browsepb.BrowseItem): string {
  return kv === undefined ? `{${bytesMember("prefix", folder)},"keys":${count}}` : `{${bytesMember("key", kv.key)}}`;
}

/**
 * Yields the keys and folders directly below a prefix, in key order. If the prefix `/app` matches only the folder
 * `/app/`, yields the entries of that folder instead.
 */
async function* listFolder(
  source: Source,
  { prefix, delimiter }: Pick<browsepb.BrowseRequest, "prefix" | "delimiter">,
): AsyncGenerator<browsepb.BrowseItem> {
  const listLevel = (below: Uint8Array) => browseSource(source, { prefix: below, delimiter, keysOnly: true });
  const ownFolder = joined([prefix, delimiter]);
  let held: browsepb.BrowseItem | undefined;
  let count = 0;

  for await (const item of listLevel(prefix)) {
    if (held !== undefined) yield held;
    held = count++ === 0 && compareBytes(item.folder, ownFolder) === 0 ? item : undefined;
    if (held === undefined) yield item;
  }
  if (held !== undefined) yield* listLevel(ownFolder);
}
