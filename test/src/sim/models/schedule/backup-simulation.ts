/**
 * Runs an ordinary schedule with continuous backup enabled. The backup destination is slow, has outages, and sometimes
 * stores an object although it reports a failure. Afterwards the archive must contain the final state and pass
 * verification, and a restore of a random revision must match the model.
 */

import { KeyValue, RangeRequest } from "@etcd-ts/proto";
import type { Clock, Member } from "@etcd-ts/server";
import {
  ArchiveError,
  ArchiveGapError,
  MemoryArchive,
  type MemoryDisk,
  type MemoryObjectStore,
  SeededRandom,
} from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import { type Excuse, type ExcuseCounts, Excuses } from "../../checks/excuses.ts";
import type { History } from "../../checks/v3/history.ts";
import type { Mutation } from "../../cluster/simulated-host.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { createPlan } from "./create-plan.ts";
import { runPlan } from "./run-plan.ts";
import type { Plan } from "./step.ts";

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

type RestoredState = Awaited<ReturnType<MemoryArchive["restore"]>>["state"];

/**
 * Maximum number of old revisions to keep (`historyMax`), which every second restore sets. Further history may be
 * dropped, as in a restore with a revision bump.
 */
const droppedHistoryMax = 4;
const revisionsChecked = 8;
const everything = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });

const tooEarly: Excuse = {
  name: "restore to before the oldest snapshot",
  errorClass: ArchiveError,
  message: /before the oldest/,
};
const inGap: Excuse = { name: "restore into a gap", errorClass: ArchiveGapError };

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
  const members: Member[] = [];
  const mutation = withBackup(plan, { archive, random, members, defect });
  const { outcome, complaints } = await runPlan(plan, { mutation });

  const excuses = new Excuses();
  excuses.add(outcome.excused);
  const verdict = {
    complaints: [...complaints],
    excused: excuses.counts,
    objectNames: archive.names(""),
    restored: 0,
    unrestorable: 0,
  };
  if (complaints.length > 0) return verdict;

  const last = members.findLast((member) => member.backupStatus()?.timeline)!;
  const { timeline } = last.backupStatus()!;
  try {
    const verified = await archive.verify(timeline).catch((error: unknown) => {
      if (!(error instanceof ArchiveGapError)) throw error;
    });
    const { state } = await archive.restore({ timeline });
    if (describe(state) !== describe(last))
      verdict.complaints.push(`the archive ends with ${describe(state)}, the cluster with ${describe(last)}`);
    const hasNoGap =
      !prunes(plan) &&
      plan.forcedStart === undefined &&
      verified !== undefined &&
      archive.warnings.length === 0 &&
      (await archive.timelines()).length === 1;
    for (let count = 0; count < revisionsChecked; count++) {
      const toRevision = 1 + random.below(state.store.currentRevision);
      const historyMax = count % 2 === 0 ? undefined : droppedHistoryMax;
      const point = await archive.restore({ timeline, toRevision }, historyMax).catch((error: Error) => {
        if (!excuses.accept(error, hasNoGap ? [tooEarly] : [tooEarly, inGap])) throw error;
      });
      verdict[point === undefined ? "unrestorable" : "restored"]++;
      if (point !== undefined && keysOf(point.state) !== modelAt(outcome.history, toRevision))
        verdict.complaints.push(`revision ${toRevision} differs from the model`);
    }
  } catch (error) {
    verdict.complaints.push(`the archive cannot be restored: ${describeError(error)}`);
  }
  return verdict;
}

const prunes = ({ seed }: Plan) => seed % 3 === 0;

interface BackupParts {
  readonly archive: MemoryArchive;
  readonly random: SeededRandom;
  /** The list to which each member is appended when it starts. */
  readonly members: Member[];
  readonly defect: ProcessMutation | undefined;
}

/** Returns the mutation that turns continuous backup on. */
function withBackup(plan: Plan, { archive, random, members, defect }: BackupParts): Mutation {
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
      const store = unreliable(archive.connect(), { clock: ports.clock, random, outages });
      const recentLimits = { bytesMax: seed % 4 === 1 ? 4_000 : 1_000_000, stampsMax: 200 };
      return {
        ...ports,
        backup: {
          store,
          intervalMs: 100,
          snapshotIntervalMs: 4_000,
          retentionMs: prunes(plan) ? 10_000 : 1e12,
          recentLimits,
        },
      };
    },
    member: (member) => {
      members.push(member);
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
}

function unreliable(store: MemoryObjectStore, { clock, random, outages }: Destination): MemoryObjectStore {
  const travel = async () => {
    await new Promise<void>((resolve) => clock.setTimer(1 + random.below(8), resolve));
    if (outages.some(([fromMs, toMs]) => clock.nowMs() >= fromMs && clock.nowMs() < toMs))
      throw new Error("the destination is down");
  };
  store.intercept = async (_operation, act) => {
    await travel();
    const result = act();
    await travel();
    return result;
  };
  return store;
}

function keysOf({ store }: Pick<RestoredState, "store">): string {
  const { kvs } = store.range(everything) as { kvs: Uint8Array[] };
  const pairs = kvs.map((bytes) => KeyValue.decode(bytes));
  return pairs
    .map(({ key, value, modRevision, lease }) => `${latin1(key)}=${latin1(value)}@${modRevision}/${lease}`)
    .sort()
    .join();
}

const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");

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

function modelAt({ observer }: History, toRevision: number): string {
  const keys = new Map<string, string>();
  for (const { revision, key, kv } of observer.told.flatMap((told) => (told.kind === "events" ? told.events : []))) {
    if (revision > toRevision) break;
    if (kv === undefined) keys.delete(key);
    else keys.set(key, `${key}=${kv.value}@${kv.modRevision}/${kv.lease}`);
  }
  return [...keys.values()].sort().join();
}
