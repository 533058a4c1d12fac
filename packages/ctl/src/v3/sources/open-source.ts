/** Opens a source of keys (a cluster, a backup or a file) by its name. */

import { readKeys } from "@etcd-ts/client";
import { hasPrefix, keyFileFormats } from "@etcd-ts/data";
import {
  type ArchiveSource,
  commandError,
  ExitError,
  exitCodes,
  type InputFile,
  usageError,
} from "../../ports/index.ts";
import { fileErrorText, terminalText } from "../../text/index.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { type ClusterChoice, openCluster } from "./cluster-source.ts";
import { fileSource, readKeyFile } from "./file-source.ts";
import { isSnapshot, openSnapshot } from "./snapshot-source.ts";
import type { Source } from "./source.ts";
import { parseSourceName, type SourceName, sourceFlags } from "./source-name.ts";

/** A parsed source argument, and the options that apply to only one kind of source. */
export interface SourceChoice extends SourceName, Pick<ClusterChoice, "readableKey" | "serializable"> {
  /** If set, the cluster whose history a backup archive must contain. Other kinds of source ignore it. */
  readonly cluster?: ArchiveSource["cluster"];
}

type Use<Result> = (source: Source) => Promise<Result>;

/**
 * Returns the source that `--from` and the flag named `revisionFlag` select. The default is the cluster at its current
 * revision.
 */
export function sourceOfFlags({ flags }: Session, revisionFlag = "rev"): SourceName {
  const stray = sourceFlags.find(({ name }) => flags.isSet(name));
  if (stray !== undefined && !flags.isSet("from"))
    throw usageError(`--${stray.name} needs --from: it describes the source, not the output`);

  const name = parseSourceName(flags.isSet("from") ? flags.text("from") : "@now");
  const revision = flags.number(revisionFlag);
  if (revision < 0) throw usageError(`--${revisionFlag} must not be negative`);
  if (revision === 0) return name;

  if ((name.revision ?? name.timeMs) !== undefined)
    throw usageError(`use either --${revisionFlag} or @ in --from, not both`);
  return { ...name, revision };
}

/** Opens and validates a source, and closes it when `use` has finished. */
export async function withSource<Result>(session: Session, choice: SourceChoice, use: Use<Result>): Promise<Result> {
  switch (choice.kind) {
    case "cluster":
      return use(await openCluster(session, { ...choice, endpoint: choice.location || undefined }));
    case "backup":
      return withBackup(session, choice, use);
    case "file":
      return withFile(session, choice, use);
  }
}

/**
 * Warns if the source is an export whose prefix excludes `key`, so that an empty result is not mistaken for absence.
 */
export function warnIfNotExported({ shell }: Session, { source, key }: { source: Source; key: Uint8Array }): void {
  const prefix = source.file?.header?.prefix;
  if (prefix === undefined || hasPrefix(key, prefix)) return;

  shell.err(`Warning: the export covers only the prefix ${terminalText(prefix)}\n`);
}

function withBackup<Result>({ shell, flags }: Session, choice: SourceChoice, use: Use<Result>): Promise<Result> {
  const progress = new ProgressLine(shell, { title: "Reading the backup" });
  const reading: ArchiveSource = {
    url: choice.location,
    keyFile: flags.text("backup-key-file") || undefined,
    timeline: flags.text("timeline") || undefined,
    toRevision: choice.revision,
    toTimeMs: choice.timeMs,
    cluster: choice.cluster,
    syntax: {
      indexNote: ' (only "etcdutl snapshot" commands have --to-index)',
      ...(flags.flag("to-revision") === undefined && {
        revision: (revision) => `@${revision ?? "REVISION"} after the URL`,
      }),
    },
    onProgress: (state) => progress.update(state),
    warn(message) {
      progress.clear();
      shell.err(`Warning: ${message}\n`);
    },
  };

  const result = shell.readArchive(reading, (readPage, point) => {
    progress.clear();
    const revision = choice.revision ?? point?.revision ?? 0;
    return use({
      revision,
      read: (range, options) => readKeys(readPage, { ...range, ...options, revision }),
      ttlOf: async (lease) => point?.ttlOf(lease),
    });
  });
  return result.finally(() => progress.clear());
}

async function withFile<Result>(session: Session, name: SourceName, use: Use<Result>): Promise<Result> {
  const { shell } = session;
  const label = name.location === "-" ? "standard input" : name.location;
  const input = await shell.openInput?.(name.location).catch((error: Error) => {
    throw commandError(fileErrorText(error) + namingAdvice(name.location));
  });
  if (input === undefined) throw new ExitError(exitCodes.badFeature, `cannot read ${label}: the shell lacks openInput`);

  const progress = new ProgressLine(shell, { title: "Checking", isBytes: true });
  const total = await input.sizeBytes();
  let isChecking = true;
  const read: InputFile["read"] = (into, position) => {
    if (isChecking) progress.update({ done: position, total });
    return input.read(into, position);
  };

  try {
    const warnings: string[] = [];
    const source = await openFile(session, { name, input: { ...input, read }, warnings })
      .catch((error: Error) => {
        throw error instanceof ExitError ? error : commandError(`${label}: ${error.message}`);
      })
      .finally(() => progress.clear());

    isChecking = false;
    for (const warning of warnings) shell.err(`Warning: ${label}: ${warning}\n`);
    return await use(source);
  } finally {
    await input.close();
  }
}

/**
 * Returns a hint for the error message if the path looks like a revision, a cluster address or `FILE@REVISION`, and
 * otherwise "".
 */
function namingAdvice(path: string): string {
  if (/^(\d+|now)$/.test(path)) return `; for this cluster, pass @${path}`;
  if (/^[\w.-]+:\d+(@\d+)?$/.test(path)) return "; for another cluster, begin with http:// or https://";
  if (/@\d+$/.test(path)) return '; for an earlier revision of a snapshot, use "export --from FILE --rev REVISION"';
  return "";
}

async function openFile(
  { flags }: Session,
  { name, input, warnings }: { name: SourceName; input: InputFile; warnings: string[] },
): Promise<Source> {
  const { location, revision } = name;
  if (await isSnapshot(input)) return openSnapshot(input, { revision, warn: (message) => warnings.push(message) });

  const format = keyFileFormats.find((known) => known === flags.text("format"));
  if (format === undefined && flags.isSet("format")) {
    throw usageError(`--format must be one of ${keyFileFormats.join(", ")}`);
  }

  const file = await readKeyFile(input, { name: location, format, isNested: flags.isOn("nested") });
  warnings.push(...file.warnings);

  const source = fileSource(file);
  if (revision === undefined || revision === source.revision) return source;
  throw new Error(
    source.revision === 0 ? "the file has no revision" : `the export has only revision ${source.revision}`,
  );
}
