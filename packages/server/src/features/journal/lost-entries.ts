/**
 * Decides how a server goes on after a failover or restore of the database has lost entries that it has applied.
 *
 * Most entries of a quiet cluster change nothing that a client was promised: messages, new terms and housekeeping. If
 * only those are lost, the server restarts with an empty store. If a change is lost, the journal stops, unless the
 * server accepts losses. Such a server raises the revision after every failover or restore, because the servers that
 * could detect a loss may all have exited. A restored volume looks like a restart, so a restart counts too, unless a
 * server that ran through it confirms that nothing is missing.
 *
 * Any other embedded server raises the revision after a restore, or a failover that no server ran through. That accepts
 * no loss: a server that still has a lost change stops the journal all the same.
 */
import { CompactionRequest, LeaseCheckpointRequest } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import type { MemberCore } from "../../member/index.ts";
import { encodeExtension, revisionBumpKind, tryReadLogRequest } from "../../state/apply/index.ts";
import { revisionAbove, revisionBump } from "../recovery/index.ts";
import { type JournalRecord, recordKinds } from "./batch.ts";
import {
  historyOf,
  isIdentified,
  type JournalDatabase,
  JournalError,
  type JournalHead,
  type JournalOrigin,
} from "./database.ts";

/** The losses after which a server goes on: none, those of entries without a change, or all. */
export type SurvivedLosses = "none" | "harmless" | "all";

/** The beginning of the stop reason of a journal that has lost entries. */
export const lossReason = "entries were lost or replaced";

/** The timer whose value names the database in which no revision has been used twice. */
const historyTimer = "history";
/** The value of `historyTimer` between the acceptance of a loss and the raise of the revision. */
const lostHistory = "lost";
/** The timer whose value names the last instance of that database for which this is confirmed. */
const instanceTimer = "instance";
/** The timer whose value is the revision after the last raise. */
const raisedTimer = "raised";
/** The timer whose value names the last database on which a server without `acceptsLoss` has served. */
const servedTimer = "served";

/** The failure of a member whose server must start again with an empty store. */
export class StaleStoreError extends JournalError {
  readonly isTemporary = true;

  constructor() {
    super("the database has failed over or was restored, so this server reloads its data from the journal");
  }
}

/** Returns whether a server has stopped the journal because of lost entries. */
export function isStoppedByLoss(head: JournalHead): head is JournalHead & { stopReason: string } {
  return head.stopReason?.startsWith(lossReason) === true;
}

/** Returns whether the loss of a record could break a promise to a client. */
export function isChange({ kind, data }: JournalRecord): boolean {
  if (kind === recordKinds.message || data.length === 0) return false;
  if (kind === recordKinds.entry) return true;

  // A checkpoint of 0 belongs to a renewal. Without it, the lease would expire early.
  const request = tryReadLogRequest(data);
  if (request?.field !== "leaseCheckpoint") return request?.field !== "compaction";
  return LeaseCheckpointRequest.decode(request.raw).checkpoints.some(({ remainingTtl }) => remainingTtl === 0);
}

/** Resumes a journal that a loss has stopped, and returns its head. It first records that the revision must rise. */
export async function acceptLoss(database: JournalDatabase, head: JournalHead): Promise<JournalHead> {
  // This fails without the privileges for timers, which must be known before there is a loss.
  await database.readTimers();
  if (!isStoppedByLoss(head)) return head;

  await database.writeTimers(new Map([[historyTimer, lostHistory]]));
  await database.resumeJournal(head.stopReason);
  return { ...head, stopReason: undefined };
}

/** Returns whether the revision has been raised, or is about to be, for the loss that an outdated store reveals. */
export async function isLossAccepted(
  database: JournalDatabase,
  store: { readonly revision: number; readonly origin: JournalOrigin | undefined },
  origin: JournalOrigin | undefined,
): Promise<boolean> {
  const timers = await database.readTimers({ createsTable: false }).catch((error) => {
    // A standalone server needs no privilege on the timers.
    if (!(error instanceof JournalError)) throw error;
  });
  if (timers === undefined) return false;

  const recorded = timers.get(historyTimer)?.value;
  const isLaterHistory = recorded === historyOf(origin) && origin?.timeline !== store.origin?.timeline;
  const hasMissedRaise = Number(timers.get(raisedTimer)?.value ?? 0) > store.revision + revisionBump / 2;
  return recorded === lostHistory || isLaterHistory || hasMissedRaise;
}

/** Records that this instance of the database has lost nothing for which the revision has yet to rise. */
export function confirmInstance(database: JournalDatabase, origin: JournalOrigin | undefined): Promise<boolean> {
  return database.writeTimers(new Map([[instanceTimer, origin?.instance]]));
}

/**
 * Returns the revision at which a journal goes on after a loss. An earlier raise may be among the lost entries. The
 * time in microseconds is above that one too, unless raises in quick succession have overtaken it.
 */
export function journalRevisionAbove(wallMs: number, ...known: readonly number[]): number {
  return Math.max(revisionAbove(wallMs, ...known), Math.floor(1000 * wallMs));
}

interface Server {
  readonly core: MemberCore;
  readonly database: JournalDatabase;
  warn(message: string): void;
}

interface ServerStart {
  readonly origin: JournalOrigin | undefined;
  /** The highest revision that this server may have handed out. A lower one proves a loss, whatever the timers say. */
  readonly earlierRevision: number;
  readonly deadlineMs: number;
}

/**
 * Raises the revision if the database may have lost entries since the last time. Call it after catching up, and before
 * serving clients. Returns false if it must be called again. After a restart, it waits until `deadlineMs` for a
 * server to confirm it.
 */
export async function skipLostRevisions(
  { core, database, warn }: Server,
  { origin, earlierRevision, deadlineMs }: ServerStart,
): Promise<boolean> {
  const { currentRevision } = core.state.store;
  const highestRevision = Math.max(currentRevision, earlierRevision);
  const timers = await database.readTimers();
  const recorded = timers.get(historyTimer)?.value;
  const isSameHistory = recorded === historyOf(origin) && currentRevision >= earlierRevision;
  if (isSameHistory) {
    const confirmed = timers.get(instanceTimer)?.value;
    if (confirmed === origin?.instance) return true;
    // The timers that release 1.4 has left name no instance, and an upgrade raises nothing.
    if (confirmed === undefined) return confirmInstance(database, origin);

    const { ports, options } = core.local;
    if (ports.clock.nowMs() < deadlineMs) return waitMs(ports.clock, options.electionMs / 4).then(() => false);
  }

  const changes = new Map([
    [historyTimer, historyOf(origin)],
    [instanceTimer, origin?.instance],
  ]);
  const isNewJournal = recorded === undefined && highestRevision === 1;
  if (!isNewJournal) {
    if (!(await raise(core, highestRevision))) return false;

    changes.set(raisedTimer, String(core.state.store.currentRevision));
    if (isSameHistory) warn("raised the revision, because the database has restarted, and may have been restored");
    else if (recorded !== undefined) warn("the database has failed over or was restored, and may have lost writes");
  }

  return database.writeTimers(changes);
}

/**
 * Like `skipLostRevisions`, for a server that accepts no loss. It raises only if the database is provably not the one
 * that was recorded, so a restart or an upgrade raises nothing. Neither does a failover after which this server has
 * found all that it had served before, up to `earlierRevision`.
 */
export async function raiseAfterRestore(
  { core, database, warn }: Server,
  { origin, earlierRevision }: Omit<ServerStart, "deadlineMs">,
): Promise<boolean> {
  if (!isIdentified(origin)) return true;

  const history = historyOf(origin);
  const timers = await database.readTimers().catch((error) => {
    // The leader warns of a missing privilege.
    if (!(error instanceof JournalError)) throw error;
  });
  if (timers === undefined || timers.get(servedTimer)?.value === history) return true;

  const { currentRevision } = core.state.store;
  const recorded = [servedTimer, historyTimer].flatMap((name) => timers.get(name)?.value ?? []);
  const isFailover = recorded.some((one) => one.startsWith(`${origin?.tables}/`));
  const hasRunThrough = isFailover && earlierRevision > 0 && currentRevision >= earlierRevision;
  if (recorded.length > 0 && !recorded.includes(history) && !hasRunThrough) {
    if (!(await raise(core, Math.max(currentRevision, earlierRevision)))) return false;
    warn("raised the revision, because the database has failed over or was restored, and may have lost writes");
  }

  return database.writeTimers(new Map([[servedTimer, history]]));
}

/** Raises the revision through the journal. Returns false if that has failed. */
async function raise(core: MemberCore, highestRevision: number): Promise<boolean> {
  const revision = journalRevisionAbove(core.local.ports.clock.wallMs(), highestRevision);
  const entry = encodeExtension(revisionBumpKind, CompactionRequest.encode({ revision, physical: false }));
  return (await new Promise((done) => core.requests.propose("extension", entry, done))) === undefined;
}
