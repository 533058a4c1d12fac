/**
 * Runs an ordinary schedule with continuous backup enabled. The backup destination is slow, has outages, and sometimes
 * stores an object although it reports a failure. Afterwards the archive must contain the final state and pass
 * verification, and a restore of a random revision must match the model.
 */

import type { Clock, Member } from "@etcd-ts/server";
import {
  ArchiveGapError,
  MemoryArchive,
  type MemoryDisk,
  type MemoryObjectStore,
  SeededRandom,
} from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import { type ExcuseCounts, Excuses } from "../../checks/excuses.ts";
import type { Mutation } from "../../cluster/simulated-host.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { createPlan } from "../schedule/create-plan.ts";
import { runPlan } from "../schedule/run-plan.ts";
import type { Plan } from "../schedule/step.ts";
import { ArchiveChecks } from "./archive-checks.ts";
import {
  checkAfterLoss,
  checkLossIsReported,
  checkRevisions,
  checkTimes,
  keysOf,
  type RestoredState,
  revisionsChecked,
} from "./check-restores.ts";

/** The violations of one schedule, and statistics about its archive. */
export interface BackupVerdict {
  readonly complaints: readonly string[];
  readonly excused: ExcuseCounts;
  readonly objectNames: readonly string[];
  /**
   * The number of revisions that were restored and compared. `unrestorable` counts those that were in a gap or pruned.
   */
  readonly restored: number;
  readonly unrestorable: number;
}

/** Runs and checks the schedule of one seed. */
export function simulateBackup(seed: number, seconds: number): Promise<BackupVerdict> {
  return runPlanWithBackup(createPlan({ seed, seconds }));
}

/**
 * Runs and checks a schedule with continuous backup on. The schedule must last longer than 3 s, the longest archive
 * outage.
 */
export async function runPlanWithBackup(plan: Plan, defect?: ProcessMutation): Promise<BackupVerdict> {
  const random = new SeededRandom(plan.seed);
  const archive = new MemoryArchive();
  const checks = new ArchiveChecks(archive, retentionMsOf(plan));
  const members: Member[] = [];
  const mutation = withBackup(plan, { archive, checks, random, members, defect });
  const run = await runPlan(plan, { mutation });

  const complaints = [...run.complaints, ...checks.complaints];
  const complain = (text: string) => void complaints.push(text);
  const excuses = new Excuses();
  excuses.add(run.outcome.excused);
  const verdict = { complaints, excused: excuses.counts, objectNames: archive.names(""), restored: 0, unrestorable: 0 };
  if (complaints.length > 0) return verdict;

  const last = members.findLast((member) => member.backupStatus()?.timeline)!;
  const { timeline } = last.backupStatus()!;
  try {
    const verified = await archive.verify(timeline).catch((error: unknown) => {
      if (!(error instanceof ArchiveGapError)) throw error;
    });
    const { state } = await archive.restore({ timeline });
    if (describe(state) !== describe(last))
      complain(`the archive ends with ${describe(state)}, the cluster with ${describe(last)}`);

    const isWhole = verified !== undefined && archive.warnings.length === 0 && (await archive.timelines()).length === 1;
    const mayHaveGaps = prunes(plan) || plan.forcedStart !== undefined || !isWhole;
    const { history } = run.outcome;
    const subject = { archive, timeline, lastRevision: state.store.currentRevision, history, random, complain };
    verdict.restored = await checkRevisions(subject, { excuses, mayHaveGaps });
    verdict.unrestorable = revisionsChecked - verdict.restored;
    if (!mayHaveGaps) await checkTimes(subject, checks.appliedTimes);
    await checkAfterLoss(subject);
    await checkLossIsReported(subject);
  } catch (error) {
    complain(`the archive cannot be restored: ${describeError(error)}`);
  }
  return verdict;
}

const prunes = ({ seed }: Plan) => seed % 3 === 0;
const retentionMsOf = (plan: Plan) => (prunes(plan) ? 10_000 : 1e12);

interface BackupParts {
  readonly archive: MemoryArchive;
  readonly checks: ArchiveChecks;
  readonly random: SeededRandom;
  /** The list to which each member is appended when it starts. */
  readonly members: Member[];
  readonly defect: ProcessMutation | undefined;
}

/** Returns the mutation that turns continuous backup on. */
function withBackup(plan: Plan, { archive, checks, random, members, defect }: BackupParts): Mutation {
  const { seed } = plan;
  const outages = [0, 1]
    .map(() => random.below(plan.durationMs - 3_000))
    .map((fromMs) => [fromMs, fromMs + random.below(3_000)] as const);
  // In some schedules with three or more members, one member runs without backup, as a Go etcd member would.
  const hasPlainMember = seed % 2 === 0 && plan.bootstrapMembers >= 3 && plan.forcedStart === undefined;
  let plainStore: MemoryDisk | undefined;

  return {
    ports: (original, disk) => {
      const ports = defect?.ports?.(original) ?? original;
      plainStore ??= disk;
      if (hasPlainMember && disk === plainStore) return ports;
      const store = unreliable(archive.connect(), { clock: ports.clock, random, outages, checks });
      const recentLimits = { bytesMax: seed % 4 === 1 ? 4_000 : 1_000_000, stampsMax: 200 };
      return {
        ...ports,
        backup: {
          store,
          // A short interval makes heartbeats frequent enough to meet a partition of their writer.
          intervalMs: seed % 5 < 2 ? 10 : 100,
          snapshotIntervalMs: 4_000,
          retentionMs: retentionMsOf(plan),
          recentLimits,
        },
      };
    },
    member: (member) => {
      members.push(member);
      checks.follow(member);
      defect?.member?.(member);
    },
  };
}

interface Destination {
  /**
   * The clock of the member's process. Operations are scheduled on it, so that those of a dead process never finish.
   */
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly outages: readonly (readonly [fromMs: number, toMs: number])[];
  readonly checks: ArchiveChecks;
}

function unreliable(store: MemoryObjectStore, { clock, random, outages, checks }: Destination): MemoryObjectStore {
  const travel = async () => {
    await new Promise<void>((resolve) => clock.setTimer(1 + random.below(8), resolve));
    if (outages.some(([fromMs, toMs]) => clock.nowMs() >= fromMs && clock.nowMs() < toMs))
      throw new Error("the destination is down");
  };
  store.intercept = async (operation, act) => {
    await travel();
    const result = act();
    checks.done(operation, clock);
    await travel();
    return result;
  };
  return store;
}

function describe(state: Pick<RestoredState, "store" | "lessor" | "auth" | "v2">): string {
  const { store, lessor, auth, v2 } = state;
  const leases = [...lessor.leases()].sort().join();
  return JSON.stringify({
    revision: store.currentRevision,
    keys: keysOf(state),
    leases,
    auth: auth.store.revision,
    v2: v2.index,
  });
}
