/**
 * `etcdctl rollback`: puts the keys of a prefix back as they were at a revision. It needs only etcd's KV and Lease
 * calls, so it works against any server. The whole difference is read before the first write, so a compaction cannot
 * interrupt the writes.
 */

import { EtcdError, services } from "@etcd-ts/client";
import {
  batchChanges,
  compareBytes,
  hasPrefix,
  type KeyChange,
  type KeyRecord,
  planRollback,
  type RollbackPlan,
} from "@etcd-ts/data";
import type { quotapb } from "@etcd-ts/proto";
import { keysBelow } from "@etcd-ts/proto";
import { type Command, numberFlag, onlyArgument, switchFlag, textFlag } from "../../cli/index.ts";
import { commandError, ExitError, exitCodes, usageError } from "../../ports/index.ts";
import { bytesOf, goQuote, parseTime } from "../../text/index.ts";
import { GuardedWriter, type WriteOutcome } from "../data/guarded-writer.ts";
import { helpTitles } from "../help-titles.ts";
import { warnOfLeftOut } from "../left-out.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { openCluster } from "../sources/cluster-source.ts";
import { sourceOfFlags, withSource } from "../sources/open-source.ts";
import type { Source } from "../sources/source.ts";
import { fromFlags, type SourceName, sourceHelp } from "../sources/source-name.ts";
import { type RollbackReport, rollbackView } from "./rollback-view.ts";

const sizeOf = (kv: KeyRecord | undefined): number => (kv === undefined ? 0 : kv.key.length + kv.value.length);
const growthOf = {
  keys: ({ current, target }: KeyChange) => Number(target !== undefined) - Number(current !== undefined),
  bytes: ({ current, target }: KeyChange) => sizeOf(target) - sizeOf(current),
};

/** Defines the command `etcdctl rollback`. */
export const rollbackCommand: Command<Session> = {
  use: "rollback [options] <prefix> --to-revision <revision>",
  short: "Puts the keys of a prefix back as they were at a revision",
  long: `Shows how the keys of a prefix differ from a past revision, and puts them back: deleted keys are created (+),
changed keys are updated (~) and newer keys are deleted (-). These are ordinary writes, with new revisions.
Keys of live leases, such as locks, are left alone. A key that another client changes meanwhile is skipped, and the exit code is 1.

${sourceHelp}`,
  isWhole: true,
  group: helpTitles.keys,
  flags: [
    numberFlag("to-revision", "Revision to go back to (required, unless a time or a file is given)"),
    textFlag("to-time", "Time to go back to, such as 2026-01-31T09:30:00Z; needs a continuous backup"),
    ...fromFlags,
    switchFlag("allow-unrelated", "With --from: accept a source that is not this cluster's history"),
    switchFlag("dry-run", "Show the difference, and change nothing"),
    switchFlag(
      "restore-expired",
      "Restore keys whose lease no longer exists, without a lease, instead of skipping them",
    ),
    switchFlag("include-leased", "Also change keys of live leases, which can take a lock from its holder"),
    switchFlag("all", 'Confirm that the empty prefix "" is meant: it covers every key'),
  ],
  async run(session) {
    const { prefix, past, isDryRun } = await readArguments(session);
    const plan = await readPlan(session, { prefix, past }).catch((error: Error) => {
      throw error.name === "UnrelatedArchiveError" ? unrelated(error.message) : session.failure(error);
    });

    const report = { ...plan, isDryRun, revision: 0, conflicts: [] };
    if (isDryRun) session.show(rollbackView(report));
    await requireRoom(session, plan);
    if (!isDryRun) await write(session, report);

    // Only keys have a history, so the other state of that time is unknown.
    if (prefix.length === 0) warnOfLeftOut(session.shell, { name: "the rollback", way: "keyWrites", held: undefined });
  },
};

async function readArguments(session: Session): Promise<Comparison & { isDryRun: boolean }> {
  const { flags, format } = session;
  const prefix = onlyArgument(session, "rollback command needs one argument as prefix");
  const isDryRun = flags.isOn("dry-run");

  const source = sourceOfFlags(session, "to-revision");
  const past = flags.isSet("to-time") ? await backupAtTime(session, source) : source;
  if (past.kind !== "file" && (past.revision ?? past.timeMs) === undefined)
    throw usageError('rollback command needs --to-revision, 1 or higher; "etcdctl history KEY" shows revisions');
  if (prefix === "" && !isDryRun && !flags.isOn("all"))
    throw usageError(
      "the empty prefix covers every key; add --all to confirm that, or --dry-run to see the difference",
    );
  if (flags.isSet("allow-unrelated") && !flags.isSet("from")) throw usageError("--allow-unrelated needs --from");
  // Check the output format now, so that an unsupported one does not fail the command after it has written keys.
  if (format !== "simple" && format !== "json")
    throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
  return { prefix: bytesOf(prefix), past, isDryRun };
}

/** Returns the backup at the time of `--to-time`: that in `--from`, or else the cluster's own if it is a folder. */
async function backupAtTime(session: Session, source: SourceName): Promise<SourceName> {
  const { flags, timeoutMs } = session;
  const timeMs = parseTime(flags.text("to-time"));
  if (timeMs === undefined)
    throw usageError("invalid --to-time: use RFC 3339 with a zone, such as 2026-01-31T09:30:00Z");
  if ((source.revision ?? source.timeMs) !== undefined)
    throw usageError("use only one of --to-time, --to-revision and @");
  if (source.kind === "backup") return { ...source, timeMs };

  // The status omits the options of an S3 URL, such as its endpoint, so only a folder can be taken from there.
  const status = await ifServed(session, (await session.client()).call(services.Backup.Status, {}, { timeoutMs }));
  if (!flags.isSet("from") && status?.url.startsWith("file:")) return { kind: "backup", location: status.url, timeMs };
  throw usageError("only a continuous backup records times: pass its URL as --from, or use --to-revision");
}

interface Comparison {
  readonly prefix: Uint8Array;
  readonly past: SourceName;
}

type DatedPlan = RollbackPlan & { readonly fromRevision: number; readonly toRevision: number };

/**
 * Resolves with the response of an etcd-ts-only RPC, or with undefined if the server does not implement it or denies
 * permission.
 */
function ifServed<Response>(session: Session, call: Promise<Response>): Promise<Response | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof EtcdError && (error.code === "unimplemented" || error.code === "permissionDenied"))
      return undefined;
    throw session.failure(error);
  });
}

async function readPlan(session: Session, { prefix, past }: Comparison): Promise<DatedPlan> {
  const { flags, timeoutMs } = session;
  const choice = { ...past, readableKey: prefix };
  const compare = (target: Source) => compareWithCluster(session, { prefix, target });
  if (past.location === "" && !flags.isSet("from")) return withSource(session, choice, compare);

  // Connect to the cluster first, so that a wrong endpoint or password fails before the backup is restored, which can
  // take minutes.
  const { clusterId } = await openCluster(session, { readableKey: prefix });
  if (flags.isOn("allow-unrelated")) return withSource(session, choice, compare);

  const backup = await ifServed(session, (await session.client()).call(services.Backup.Status, {}, { timeoutMs }));
  const cluster = { id: clusterId, timeline: backup?.timeline || undefined };
  const plan = await withSource(session, { ...choice, cluster }, compare);

  // Also compare the keys: a file has no cluster ID, and clusters with the same peer URLs and token share an ID.
  const { fromRevision, toRevision, contradiction } = plan;
  if (fromRevision < toRevision) {
    throw unrelated(`this cluster has never had revision ${toRevision}: it is at ${fromRevision}`);
  }
  if (contradiction !== undefined) {
    const evidence = `key ${goQuote(contradiction)} was different at revision ${toRevision}`;
    throw unrelated(`the ${past.kind === "backup" ? "archive" : "source"} is not this cluster's history: ${evidence}`);
  }
  return plan;
}

function unrelated(reason: string): ExitError {
  return commandError(`${reason}. Check --from, or pass --allow-unrelated to use it anyway`);
}

async function compareWithCluster(
  session: Session,
  { prefix, target }: { prefix: Uint8Array; target: Source },
): Promise<DatedPlan> {
  // A rollback deletes the keys that its source lacks, so the source must cover the whole prefix.
  const covered = target.file === undefined ? prefix : target.file.header?.prefix;
  if (covered === undefined || !hasPrefix(prefix, covered)) {
    const problem = `the file is not an export of all keys with the prefix ${goQuote(prefix)}`;
    throw commandError(`${problem}; write its keys with "etcdctl import"`);
  }

  const current = await openCluster(session, { readableKey: prefix });
  const plan = await planRollback({
    current: current.read(keysBelow(prefix)),
    target: target.read(keysBelow(prefix)),
    toRevision: target.revision,
    leaseExists: async (id) => (await session.call(services.Lease.LeaseTimeToLive, { id })).ttl >= 0,
    restoresExpired: session.flags.isOn("restore-expired"),
    includesLeased: session.flags.isOn("include-leased"),
  });
  return { ...plan, fromRevision: current.revision, toRevision: target.revision };
}

/**
 * Throws an ExitError if the rollback would exceed a prefix quota. Only the quotas that the user may list are checked.
 */
async function requireRoom(session: Session, { changes }: RollbackPlan): Promise<void> {
  const { timeoutMs } = session;
  const listed = await ifServed(session, (await session.client()).call(services.Quota.QuotaList, {}, { timeoutMs }));
  const excess = exceededQuota(changes, listed?.quotas ?? []);
  if (excess === undefined) return;
  throw commandError(`${excess}: nothing was changed; raise the quota with "etcdctl quota set"`);
}

/** Writes the planned changes, and shows what was written even if an error ends the command early. */
async function write(session: Session, planned: RollbackReport): Promise<void> {
  const outcomes: Record<WriteOutcome, KeyChange[]> = { written: [], conflicts: [], expired: [...planned.expired] };
  const progress = new ProgressLine(session.shell, { title: "Rolling back" });
  const total = planned.changes.length;
  const writer = new GuardedWriter(await session.client(), {
    timeoutMs: session.timeoutMs,
    onOutcome(change, outcome) {
      outcomes[outcome].push(change);
      progress.update({ done: outcomes.written.length, total });
    },
    beforeUnguardedPut(_change, warning) {
      progress.clear();
      session.shell.err(`Warning: ${warning}\n`);
    },
  });

  let failure: ExitError | undefined;
  try {
    for await (const { changes } of batchChanges(shrinkingFirst(planned.changes))) await writer.write(changes);
  } catch (error) {
    failure = session.failure(error);
  }
  progress.clear();

  const { conflicts, expired } = outcomes;
  const { revision } = writer;
  const written = outcomes.written.toSorted((left, right) => compareBytes(left.key, right.key));
  if (failure instanceof ExitError && written.length === 0) throw failure;
  session.show(rollbackView({ ...planned, changes: written, conflicts, expired, revision }));
  if (failure instanceof ExitError) {
    const advice = `the rollback stopped after ${written.length} of ${total} keys; run the command again to finish it`;
    throw new ExitError(failure.exitCode, `${failure.message}: ${advice}`);
  }
  if (conflicts.length === 0) return;
  const advice = "stop the clients that write to the prefix, and run the command again";
  throw commandError(`${conflicts.length} of ${total} keys changed during the rollback; ${advice}`);
}

/**
 * Returns the changes, ordered so that those which do not add data come first. As a result, no intermediate step uses
 * more of any quota than both the initial and the final state do.
 */
function shrinkingFirst(changes: readonly KeyChange[]): KeyChange[] {
  const grows = (change: KeyChange) => Number(growthOf.bytes(change) > 0);
  return changes.toSorted((left, right) => grows(left) - grows(right));
}

/**
 * Returns a description of the first quota that would reject one of the changes and so stop the rollback halfway, or
 * undefined if none would. It assumes that the changes are applied in the order of `shrinkingFirst`. A quota limits the
 * number of keys below its prefix, and the size of their keys and values.
 */
function exceededQuota(changes: readonly KeyChange[], quotas: readonly quotapb.PrefixQuota[]): string | undefined {
  for (const { prefix, maxKeys, maxBytes, usedKeys, usedBytes } of quotas) {
    const below = changes.filter(({ key }) => hasPrefix(key, prefix));
    for (const [unit, used, max] of [
      ["keys", usedKeys, maxKeys],
      ["bytes", usedBytes, maxBytes],
    ] as const) {
      const growths = below.map(growthOf[unit]);
      const total = growths.reduce((sum, growth) => sum + growth, used);
      if (max > 0 && total > max && growths.some((growth) => growth > 0))
        return `prefix ${goQuote(prefix)} would hold ${total} ${unit}, and its quota is ${max}`;
    }
  }
  return undefined;
}
