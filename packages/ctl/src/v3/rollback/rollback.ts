/**
 * `etcdctl rollback`: puts the keys of a prefix back as they were at a revision. It uses only etcd's KV and Lease calls, so it
 * works against any server. The whole difference is read before the first write, so a compaction cannot interrupt the writes.
 */
import { EtcdError, services } from "@etcd-ts/client";
import type { Command } from "../../cli/index.ts";
import { ExitError, exitCodes } from "../../ports/index.ts";
import { numberFlag, switchFlag } from "../flag.ts";
import { keyRange } from "../get.ts";
import { helpTitles } from "../help-titles.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { planRollback, type RollbackPlan } from "./plan-rollback.ts";
import { type ReadPage, readKeys } from "./read-keys.ts";
import { type RollbackReport, rollbackView } from "./rollback-view.ts";
import { RollbackWriter } from "./rollback-writer.ts";

/** Describes `etcdctl rollback` and runs it. */
export const rollbackCommand: Command<Session> = {
  use: "rollback [options] <prefix> --to-revision <revision>",
  short: "Puts the keys of a prefix back as they were at a revision",
  long: `Shows how the keys of a prefix differ from a past revision, and puts them back: deleted keys are created (+),
changed keys are updated (~) and newer keys are deleted (-). These are ordinary writes, with new revisions.
A key that another client changes meanwhile is skipped, and the exit code is 1.`,
  isWhole: true,
  group: helpTitles.keys,
  flags: [
    numberFlag("to-revision", "Revision to go back to (required)"),
    switchFlag("dry-run", "Show the difference, and change nothing"),
    switchFlag(
      "restore-expired",
      "Restore keys whose lease no longer exists, without a lease, instead of skipping them",
    ),
    switchFlag("all", 'Confirm that the empty prefix "" is meant: it covers every key'),
  ],
  async run(session) {
    const { prefix, toRevision, isDryRun } = readArguments(session);
    const range = keyRange(prefix, { isPrefix: true, isFromKey: false });
    const { header } = await session.call(services.KV.Range, { ...range, limit: 1, keysOnly: true });
    const fromRevision = header?.revision ?? 0;
    const plan = await readPlan(session, { range, fromRevision, toRevision });
    const report = { ...plan, isDryRun, toRevision, fromRevision, revision: 0, conflicts: [] };
    if (isDryRun) session.show(rollbackView(report));
    else await write(session, report);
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
  // Checked here, so that the command does not fail after it has written.
  if (format !== "simple" && format !== "json")
    throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
  return { prefix, toRevision, isDryRun };
}

interface Comparison {
  readonly range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly fromRevision: number;
  readonly toRevision: number;
}

async function readPlan(session: Session, { range, fromRevision, toRevision }: Comparison): Promise<RollbackPlan> {
  const client = await session.client();
  const options = { timeoutMs: session.timeoutMs };
  const live: ReadPage = (request) =>
    client.call(services.KV.Range, request, options).catch((error: unknown) => {
      throw explained(error, { revision: request.revision ?? 0, fromRevision });
    });
  try {
    return await planRollback({
      current: readKeys(live, { ...range, revision: fromRevision }),
      target: readKeys(live, { ...range, revision: toRevision }),
      leaseExists: async (id) => (await client.call(services.Lease.LeaseTimeToLive, { id }, options)).ttl >= 0,
      restoresExpired: session.flags.isOn("restore-expired"),
    });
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
    .writeAll(planned.changes, (done) => progress.update({ done, total }))
    .catch((error: unknown) => session.failure(error));
  progress.clear();
  const { written, conflicts, revision } = writer;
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
