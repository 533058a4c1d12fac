/**
 * `etcdctl rollback`: puts the keys of a prefix back as they were at a revision. It needs only etcd's KV and Lease calls, so
 * it works against any server. The whole difference is read before the first write, so a compaction cannot interrupt the writes.
 */
import { EtcdError, services } from "@etcd-ts/client";
import type { KeyValue, quotapb } from "@etcd-ts/proto";
import type { Command } from "../../cli/index.ts";
import { ExitError, exitCodes, type ReadPage } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import { numberFlag, switchFlag, textFlag } from "../flag.ts";
import { keyRange } from "../get.ts";
import { helpTitles } from "../help-titles.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { compareBytes, type KeyChange, planRollback, type RollbackPlan } from "./plan-rollback.ts";
import { readKeys } from "./read-keys.ts";
import { type RollbackReport, rollbackView } from "./rollback-view.ts";
import { RollbackWriter } from "./rollback-writer.ts";

const bytesOf = (kv: KeyValue | undefined): number => (kv === undefined ? 0 : kv.key.length + kv.value.length);
const growthOf = {
  keys: ({ current, target }: KeyChange) => Number(target !== undefined) - Number(current !== undefined),
  bytes: ({ current, target }: KeyChange) => bytesOf(target) - bytesOf(current),
};

/** Describes `etcdctl rollback` and runs it. */
export const rollbackCommand: Command<Session> = {
  use: "rollback [options] <prefix> --to-revision <revision>",
  short: "Puts the keys of a prefix back as they were at a revision",
  long: `Shows how the keys of a prefix differ from a past revision, and puts them back: deleted keys are created (+),
changed keys are updated (~) and newer keys are deleted (-). These are ordinary writes, with new revisions.
Keys of live leases, such as locks, are left alone. A key that another client changes meanwhile is skipped, and the exit code is 1.`,
  isWhole: true,
  group: helpTitles.keys,
  flags: [
    numberFlag("to-revision", "Revision to go back to (required)"),
    textFlag(
      "from",
      "Read that revision from a backup archive (the cluster's --backup-url) instead of the cluster's history",
    ),
    textFlag("backup-key-file", "With --from: the key of an encrypted archive"),
    textFlag("timeline", "With --from: the timeline to read, if the archive holds several"),
    switchFlag("allow-unrelated", "With --from: accept an archive or timeline that is not this cluster's history"),
    switchFlag("dry-run", "Show the difference, and change nothing"),
    switchFlag(
      "restore-expired",
      "Restore keys whose lease no longer exists, without a lease, instead of skipping them",
    ),
    switchFlag("include-leased", "Also change keys of live leases, which can take a lock from its holder"),
    switchFlag("all", 'Confirm that the empty prefix "" is meant: it covers every key'),
  ],
  async run(session) {
    const { prefix, toRevision, isDryRun } = readArguments(session);
    const range = keyRange(prefix, { isPrefix: true, isFromKey: false });
    const plan = await (session.flags.isSet("from") ? readPlanFromArchive : readPlan)(session, { range, toRevision });
    const report = { ...plan, isDryRun, toRevision, revision: 0, conflicts: [] };
    if (isDryRun) session.show(rollbackView(report));
    await requireRoom(session, plan);
    if (!isDryRun) await write(session, report);
  },
};

function readArguments({ args, flags, format }: Session): { prefix: string; toRevision: number; isDryRun: boolean } {
  const refuse = (message: string) => new ExitError(exitCodes.badArgs, message);
  const [prefix] = args;
  const [toRevision, isDryRun] = [flags.number("to-revision"), flags.isOn("dry-run")];
  if (prefix === undefined || args.length !== 1) throw refuse("rollback command needs one argument as prefix");
  if (toRevision < 1)
    throw refuse('rollback command needs --to-revision, 1 or higher; "etcdctl history KEY" shows revisions');
  if (prefix === "" && !isDryRun && !flags.isOn("all"))
    throw refuse("the empty prefix covers every key; add --all to confirm that, or --dry-run to see the difference");
  for (const name of ["backup-key-file", "timeline", "allow-unrelated"])
    if (flags.isSet(name) && !flags.isSet("from")) throw refuse(`--${name} needs --from`);
  // Checked here, so that the command does not fail after it has written.
  if (format !== "simple" && format !== "json")
    throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
  return { prefix, toRevision, isDryRun };
}

interface Comparison {
  readonly range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly toRevision: number;
  /** Serves the keys at `toRevision`. Default: the cluster. */
  readonly past?: ReadPage;
}

type DatedPlan = RollbackPlan & { readonly fromRevision: number };

async function currentHeader(session: Session, { range }: Comparison) {
  return (await session.call(services.KV.Range, { ...range, limit: 1, keysOnly: true })).header;
}

/** Resolves with undefined if the server lacks an extension, as Go's etcd does, or serves it only to `root`. */
function ifServed<Response>(session: Session, call: Promise<Response>): Promise<Response | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof EtcdError && (error.code === "unimplemented" || error.code === "permissionDenied"))
      return undefined;
    throw session.failure(error);
  });
}

async function readPlanFromArchive(session: Session, comparison: Comparison): Promise<DatedPlan> {
  const { flags, shell, timeoutMs } = session;
  // A wrong endpoint or password should fail before the restore, which can take minutes.
  const header = await currentHeader(session, comparison);
  const backup = await ifServed(session, (await session.client()).call(services.Backup.Status, {}, { timeoutMs }));
  const mustRelate = !flags.isOn("allow-unrelated");
  const reading = {
    url: flags.text("from"),
    keyFile: flags.text("backup-key-file") || undefined,
    timeline: flags.text("timeline") || undefined,
    toRevision: comparison.toRevision,
    cluster: mustRelate ? { id: header?.clusterId ?? 0n, timeline: backup?.timeline || undefined } : undefined,
    warn: (message: string) => shell.err(`Warning: ${message}\n`),
  };
  const unrelated = (reason: string) =>
    new ExitError(exitCodes.error, `${reason}. Check --from, or pass --allow-unrelated to use it anyway`);
  const plan = await shell
    .readArchive(reading, (past) => readPlan(session, { ...comparison, past }))
    .catch((error: Error) => {
      if (error.name === "UnrelatedArchiveError") throw unrelated(error.message);
      throw error instanceof ExitError ? error : new ExitError(exitCodes.error, error.message);
    });
  // Clusters with the same peer URLs and token have the same ID, so the keys are evidence too.
  const { toRevision } = comparison;
  if (mustRelate && plan.fromRevision < toRevision)
    throw unrelated(`this cluster has never had revision ${toRevision}: it is at ${plan.fromRevision}`);
  if (mustRelate && plan.contradiction !== undefined) {
    const key = goQuote(plan.contradiction);
    throw unrelated(`the archive is not this cluster's history: key ${key} was different at revision ${toRevision}`);
  }
  return plan;
}

/** Ends the program if the result would exceed a quota. It knows only the quotas that the user may list. */
async function requireRoom(session: Session, { changes }: RollbackPlan): Promise<void> {
  const { timeoutMs } = session;
  const listed = await ifServed(session, (await session.client()).call(services.Quota.QuotaList, {}, { timeoutMs }));
  const excess = exceededQuota(changes, listed?.quotas ?? []);
  if (excess === undefined) return;
  throw new ExitError(exitCodes.error, `${excess}: nothing was changed; raise the quota with "etcdctl quota set"`);
}

async function readPlan(session: Session, comparison: Comparison): Promise<DatedPlan> {
  const { range, toRevision, past } = comparison;
  const fromRevision = (await currentHeader(session, comparison))?.revision ?? 0;
  const client = await session.client();
  const options = { timeoutMs: session.timeoutMs };
  const live: ReadPage = (request) =>
    client.call(services.KV.Range, request, options).catch((error: unknown) => {
      throw explained(error, { revision: request.revision ?? 0, fromRevision });
    });
  try {
    const plan = await planRollback({
      current: readKeys(live, { ...range, revision: fromRevision }),
      target: readKeys(past ?? live, { ...range, revision: toRevision }),
      toRevision,
      leaseExists: async (id) => (await client.call(services.Lease.LeaseTimeToLive, { id }, options)).ttl >= 0,
      restoresExpired: session.flags.isOn("restore-expired"),
      includesLeased: session.flags.isOn("include-leased"),
    });
    return { ...plan, fromRevision };
  } catch (error) {
    throw session.failure(error);
  }
}

/** Adds the next step to an error about a revision that cannot be read. */
function explained(error: unknown, { revision, fromRevision }: { revision: number; fromRevision: number }): unknown {
  if (!(error instanceof EtcdError)) return error;
  const fail = (advice: string) => new ExitError(exitCodes.error, `${error.message}: ${advice}`);
  if (error.code === "futureRevision") return fail(`the cluster is at revision ${fromRevision}, before ${revision}`);
  if (error.code !== "compacted") return error;
  if (revision === fromRevision) return fail("nothing was changed; run the command again");
  return fail(`the cluster no longer has revision ${revision}; read it from a backup archive with --from URL`);
}

/** Writes the planned changes, and shows what was written even if an error ends the command early. */
async function write(session: Session, planned: RollbackReport): Promise<void> {
  const writer = new RollbackWriter(await session.client(), { timeoutMs: session.timeoutMs });
  const progress = new ProgressLine(session.shell, { title: "Rolling back" });
  const total = planned.changes.length;
  const failure = await writer
    .writeAll(shrinkingFirst(planned.changes), (done) => progress.update({ done, total }))
    .catch((error: unknown) => session.failure(error));
  progress.clear();
  const { conflicts, revision } = writer;
  const written = writer.written.toSorted((left, right) => compareBytes(left.key, right.key));
  const expired = [...planned.expired, ...writer.expired];
  if (failure instanceof ExitError && written.length === 0) throw failure;
  session.show(rollbackView({ ...planned, changes: written, conflicts, expired, revision }));
  if (failure instanceof ExitError) {
    const advice = `the rollback stopped after ${written.length} of ${total} keys; run the command again to finish it`;
    throw new ExitError(failure.exitCode, `${failure.message}: ${advice}`);
  }
  if (conflicts.length === 0) return;
  const advice = "stop the clients that write to the prefix, and run the command again";
  throw new ExitError(exitCodes.error, `${conflicts.length} of ${total} keys changed during the rollback; ${advice}`);
}

/** Returns the changes with those that free space first, so that no step uses more of any quota than the result does. */
function shrinkingFirst(changes: readonly KeyChange[]): KeyChange[] {
  const grows = (change: KeyChange) => Number(growthOf.bytes(change) > 0);
  return changes.toSorted((left, right) => grows(left) - grows(right));
}

/**
 * Describes the first quota that would reject one of the changes, in the order of `shrinkingFirst`, and so stop the rollback halfway.
 * A quota counts the keys below its prefix, and the bytes of keys and values.
 */
function exceededQuota(changes: readonly KeyChange[], quotas: readonly quotapb.PrefixQuota[]): string | undefined {
  for (const { prefix, maxKeys, maxBytes, usedKeys, usedBytes } of quotas) {
    const below = changes.filter(({ key }) => compareBytes(key.subarray(0, prefix.length), prefix) === 0);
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
