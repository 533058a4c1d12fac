/** `etcdctl diff`: compares two sources as streams, with the exit codes of diff(1). */

import { differs, type KeyChange, pairKeys } from "@etcd-ts/data";
import { keysBelow } from "@etcd-ts/proto";
import { type Command, textFlag } from "../../cli/index.ts";
import { ExitError, usageError } from "../../ports/index.ts";
import { bytesOf } from "../../text/index.ts";
import { decodeFlags, decoderOf, managedFieldsFlag } from "../decode.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { firstKeyOf, lookUpKeys } from "../sources/look-up-keys.ts";
import { withSource } from "../sources/open-source.ts";
import type { Source } from "../sources/source.ts";
import { parseSourceName, type SourceName, sourceFlags, sourceHelp } from "../sources/source-name.ts";
import { changeJson, changeLines } from "./change-view.ts";
import { dataCommand } from "./data-command.ts";

const diffExitCodes = { different: 1, trouble: 2 } as const;
const emptyPrefix = new Uint8Array();

interface Sides<Side> {
  readonly before: Side;
  readonly after: Side;
}

/** Defines the command `etcdctl diff`. */
export const diffCommand: Command<Session> = dataCommand({
  use: "diff [options] [old source] <new source>",
  short: "Compares the cluster with a file, or any two sources of keys",
  long: `Shows the keys that the new source adds (+), changes (~) and lacks (-). The old source is the cluster by default.
A cluster, snapshot or backup is compared with an export within the export's prefix, and with another text file only in the
file's keys, unless --prefix is given. The exit code is 0 without differences, 1 with differences, and 2 after an error.

${sourceHelp}`,
  usageExitCode: diffExitCodes.trouble,
  flags: [
    textFlag("prefix", "Compare all keys with this prefix, and no others"),
    ...decodeFlags,
    managedFieldsFlag,
    ...sourceFlags,
  ],
  async run(session) {
    const { flags, shell } = session;
    const names = sourceNames(session);
    const prefix = flags.isSet("prefix") ? bytesOf(flags.text("prefix")) : undefined;
    const decoder = await decoderOf(session, { isForDiff: true });
    const isJson = session.format === "json";

    const progress = new ProgressLine(shell, { title: "Comparing" });
    let isDifferent = false;
    let done = 0;
    await withSides(session, { names, prefix }, async (sides) => {
      for await (const pair of pairsOf(sides, prefix)) {
        progress.update({ done: ++done });
        if (!differs(pair)) continue;

        isDifferent = true;
        progress.print(isJson ? changeJson(pair) : changeLines(pair, decoder));
      }
    }).finally(() => progress.clear());

    if (done === 0 && prefix !== undefined) shell.err("Warning: neither source has a key with this prefix\n");
    if (isDifferent) throw new ExitError(diffExitCodes.different);
  },
});

function sourceNames({ args }: Session): Sides<SourceName> {
  const [before, after, extra] = args.length === 1 ? ["@now", ...args] : args;
  if (before === undefined || after === undefined || extra !== undefined) {
    throw usageError("diff command needs one or two sources as arguments");
  }
  if (before === "-" && after === "-") throw usageError("only one source can be standard input");

  return { before: parseSourceName(before), after: parseSourceName(after) };
}

/**
 * Opens both sources and passes them to `use`. A file is opened before a cluster, because connecting needs a key that
 * the user may read, and the file provides one.
 */
function withSides(
  session: Session,
  { names, prefix }: { names: Sides<SourceName>; prefix: Uint8Array | undefined },
  use: (sides: Sides<Source>) => Promise<void>,
): Promise<void> {
  const isReversed = names.before.kind === "cluster";
  const firstName = isReversed ? names.after : names.before;
  const secondName = isReversed ? names.before : names.after;

  return withSource(session, { ...firstName, readableKey: prefix ?? emptyPrefix }, async (first) => {
    const fileKey = first.file && (first.file.header?.prefix ?? (await firstKeyOf(first, emptyPrefix)));
    return withSource(session, { ...secondName, readableKey: prefix ?? fileKey ?? emptyPrefix }, (second) =>
      use(isReversed ? { before: second, after: first } : { before: first, after: second }),
    );
  });
}

/**
 * Pairs the keys of both sides. Without `prefix`, if just one side is a file, only its export prefix or its own keys
 * are compared.
 */
function pairsOf({ before, after }: Sides<Source>, prefix: Uint8Array | undefined): AsyncIterable<KeyChange> {
  const onlyFile = before.file && after.file ? undefined : (before.file ?? after.file);
  const scope = prefix ?? (onlyFile === undefined ? emptyPrefix : onlyFile.header?.prefix);
  const range = keysBelow(scope ?? emptyPrefix);

  if (scope !== undefined) return pairKeys(before.read(range), after.read(range));
  return after.file ? lookUpKeys(before, after.read(range)) : swapped(lookUpKeys(after, before.read(range)));
}

async function* swapped(pairs: AsyncIterable<KeyChange>): AsyncGenerator<KeyChange> {
  for await (const { key, current, target } of pairs) yield { key, current: target, target: current };
}
