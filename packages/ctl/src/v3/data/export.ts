/** `etcdctl export`: streams the keys of one revision as JSON Lines. */

import { hasPrefix, type KeyRecord, writeExport } from "@etcd-ts/data";
import { keysBelow } from "@etcd-ts/proto";
import { type Command, checkOutputPath, numberFlag, saveFile, switchFlag, textFlag } from "../../cli/index.ts";
import { commandError, type FileWriter, type Shell, usageError } from "../../ports/index.ts";
import { bytesOf, goQuote } from "../../text/index.ts";
import { warnOfKeysOnly } from "../left-out.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { readKeyFile } from "../sources/file-source.ts";
import { firstKeyOf } from "../sources/look-up-keys.ts";
import { sourceOfFlags, withSource } from "../sources/open-source.ts";
import { readWithTtls } from "../sources/record-groups.ts";
import { isSnapshot } from "../sources/snapshot-source.ts";
import type { Source } from "../sources/source.ts";
import { fromFlags, sourceHelp } from "../sources/source-name.ts";
import { countedKeys, dataCommand, prefixArgument } from "./data-command.ts";

/** Defines the command `etcdctl export`. */
export const exportCommand: Command<Session> = dataCommand({
  use: "export [options] [prefix]",
  short: "Writes keys and values as JSON Lines",
  long: `Writes the keys of a prefix at one revision as sorted JSON Lines, for "etcdctl import", "etcdctl diff", git and jq.
Text stays text, and other bytes become Base64. Users, roles, history and v2 keys are not included.

This is not "etcdutl export", which converts the data directory of a stopped member for Go etcd.

${sourceHelp}`,
  flags: [
    textFlag("output", "Write to this file, which only you can read, instead of standard output", { short: "o" }),
    switchFlag("allow-empty", "With --output, replace an existing file even if no key is found"),
    numberFlag("rev", "Revision to export (default: the latest)"),
    ...fromFlags,
  ],
  async run(session) {
    const prefix = prefixArgument(session, "export");
    const path = outputPath(session);
    if (path !== undefined) await checkReplaceable(session.shell, path);

    const choice = { ...sourceOfFlags(session), readableKey: prefix };
    await withSource(session, choice, async (source) => {
      if (path !== undefined && !session.flags.isOn("allow-empty")) {
        await checkNotEmptying(session.shell, { source, prefix, path });
      }
      await exportSource(session.shell, { source, prefix, path });
      if (prefix.length === 0) await warnOfKeysOnly(session.shell, source, { name: "the export", way: "keyExport" });
    });
  },
});

/** Returns the path in `--output`, or undefined for standard output. */
function outputPath({ flags }: Session): string | undefined {
  const path = flags.text("output");
  return !flags.isSet("output") || path === "-" || path === "/dev/stdout" ? undefined : path;
}

/** Throws an ExitError if `path` is a device, a pipe, a folder or a snapshot, which `saveFile` must not replace. */
async function checkReplaceable(shell: Shell, path: string): Promise<void> {
  await checkOutputPath(shell, path);

  const existing = await shell.openInput?.(path).catch(() => undefined);
  if (existing === undefined) return;

  if (await isSnapshot(existing).finally(() => existing.close())) {
    throw usageError(`--output would overwrite the snapshot ${path}; choose another file`);
  }
}

/**
 * Throws an ExitError if an empty export would replace a non-empty file. This guards against a mistyped prefix or
 * endpoint.
 */
async function checkNotEmptying(
  shell: Shell,
  { source, prefix, path }: { source: Source; prefix: Uint8Array; path: string },
): Promise<void> {
  if ((await firstKeyOf(source, prefix)) !== undefined || !(await hasContent(shell, path))) return;

  const problem = prefix.length === 0 ? "the source has no keys" : `no key has the prefix ${goQuote(prefix)}`;
  const advice = "to replace it with an empty export, add --allow-empty";
  throw commandError(`${problem}, so ${path} was left as it is; ${advice}`);
}

/**
 * Returns whether the file at `path` has content. A missing file, an empty file and an export without keys have none.
 */
async function hasContent(shell: Shell, path: string): Promise<boolean> {
  const existing = await shell.openInput?.(path).catch(() => undefined);
  if (existing === undefined) return false;

  try {
    if ((await existing.sizeBytes()) === 0) return false;
    const file = await readKeyFile(existing, { name: path, format: "export" }).catch(() => undefined);
    return file?.keyCount !== 0;
  } finally {
    await existing.close();
  }
}

async function exportSource(
  shell: Shell,
  { source, prefix, path }: { source: Source; prefix: Uint8Array; path: string | undefined },
): Promise<void> {
  const range = keysBelow(prefix);
  const progress = new ProgressLine(shell, { title: "Exporting" });
  const total = shell.isTerminal ? await source.count?.(range) : undefined;
  let done = 0;

  async function* records(): AsyncGenerator<KeyRecord> {
    for await (const record of readWithTtls(source, range)) {
      progress.update({ done: ++done, total });
      yield record;
    }
  }

  const pieces = writeExport({ prefix: coveredPrefix(source, prefix), revision: source.revision }, records());
  const fill = async (file: FileWriter) => {
    for await (const piece of pieces) await file.write(bytesOf(piece));
  };

  try {
    if (path !== undefined) await saveFile(shell, path, fill);
    else for await (const piece of pieces) progress.print(piece);
  } finally {
    progress.clear();
  }

  if (path !== undefined) shell.out(`Exported ${countedKeys(done)} at revision ${source.revision} to ${path}\n`);

  if (done === 0 && prefix.length > 0) {
    const advice = path === undefined ? "; to write to a file, use --output" : "";
    shell.err(`Warning: no key has this prefix${advice}\n`);
  }
}

/**
 * Returns the prefix whose keys the export contains completely, or undefined if there is none. If the source is itself
 * an export file, the result is never wider than that file's prefix.
 */
function coveredPrefix({ file }: Source, prefix: Uint8Array): Uint8Array | undefined {
  if (file === undefined) return prefix;

  const covered = file.header?.prefix;
  if (covered === undefined) return undefined;
  if (hasPrefix(prefix, covered)) return prefix;
  if (hasPrefix(covered, prefix)) return covered;
  throw commandError("the file is an export of a different prefix");
}
