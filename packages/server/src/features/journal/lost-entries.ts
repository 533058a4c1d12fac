/**
 * Decides how a server goes on after a failover or restore of the database has lost entries that it has applied.
 *
 * Most entries of a quiet cluster change nothing that a client was promised: messages, new terms and housekeeping. If
 * only those are lost, the server restarts with an empty store. If a change is lost, the journal stops, unless the
 * server accepts losses. Such a server raises the revision after every failover or restore, because the servers that
 * could detect a loss may all have exited.
 */
import { CompactionRequest, LeaseCheckpointRequest } from "@etcd-ts/proto";
import type { MemberCore } from "../../member/index.ts";
import { encodeExtension, revisionBumpKind, tryReadLogRequest } from "../../state/apply/index.ts";
import { revisionBump } from "../recovery/index.ts";
import { type JournalRecord, recordKinds } from "./batch.ts";
import { historyOf, type JournalDatabase, JournalError, type JournalHead, type JournalOrigin } from "./database.ts";

/** The losses after which a server goes on: none, those of entries without a change, or all. */
export type SurvivedLosses = "none" | "harmless" | "all";

/** The beginning of the stop reason of a journal that has lost entries. */
export const lossReason = "entries were lost or replaced";

/** The timer whose value names the database in which no revision has been used twice. */
const historyTimer = "history";

/** The failure of a member whose server must start again with an empty store. */
export class StaleStoreError extends JournalError {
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

  await database.writeTimers(new Map([[historyTimer, "lost"]]));
  await database.resumeJournal(head.stopReason);
  return { ...head, stopReason: undefined };
}

/**
 * Raises the revision if the database may have lost entries since the last time. Call it after catching up, and before
 * serving clients. Returns false if it must be called again.
 */
export async function skipLostRevisions(
  { core, database, warn }: { core: MemberCore; database: JournalDatabase; warn(message: string): void },
  origin: JournalOrigin | undefined,
): Promise<boolean> {
  const { currentRevision } = core.state.store;
  const recorded = (await database.readTimers()).get(historyTimer)?.value;
  if (recorded === historyOf(origin)) return true;

  const isNewJournal = recorded === undefined && currentRevision === 1;
  if (!isNewJournal) {
    if (core.requests.refusalOfExtension(revisionBumpKind) !== undefined)
      throw new JournalError("acceptDataLoss needs release 1.4 or later in every instance: upgrade them first");

    // An earlier bump may be among the lost entries. The time in microseconds is above that one too.
    const revision = Math.max(currentRevision + revisionBump, Math.floor(1000 * core.local.ports.clock.wallMs()));
    const entry = encodeExtension(revisionBumpKind, CompactionRequest.encode({ revision, physical: false }));
    if ((await new Promise((done) => core.requests.propose("extension", entry, done))) !== undefined) return false;
    if (recorded !== undefined) warn("the database has failed over or was restored, and may have lost writes");
  }

  return database.writeTimers(new Map([[historyTimer, historyOf(origin)]]));
}
