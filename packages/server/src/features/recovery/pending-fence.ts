/**
 * Fences a witness that was unreachable during a quorum recovery, however many restarts later it returns. Until then, the old
 * members could lead with it. Each pending fence is two files in `member/pending-fences`:
 *
 *   <witness ID>.json     the witness, the old cluster, and the generation that the recovery began
 *   <witness ID>.token    a copy of the survivor's tokens, because a new witness replaces the original file
 */
import { isFenced } from "@etcd-ts/raft";
import { waitMs } from "../../lib/wait.ts";
import { type Member, memberPaths } from "../../member/index.ts";
import { type Disk, DiskError, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";
import { tokenPathIn } from "../witness/index.ts";
import {
  consultWitness,
  type RecoveryPorts,
  signOfLifeMs,
  type WitnessTarget,
  withWitness,
} from "./consult-witness.ts";
import { looksLikeDrill } from "./drill.ts";
import { objectIn } from "./recovery-files.ts";

/** A fence that a recovery could not write. */
export interface PendingFence {
  readonly target: WitnessTarget;
  /** The generation that the recovery begins. The fence is void without it, because the recovery was canceled. */
  readonly generationId: bigint;
  /** Whether the recovery was `--force-new-cluster` at a new address, which the witness may still show to be a drill. */
  readonly mayBeDrill: boolean;
}

/** Stores a pending fence durably. */
export async function storePendingFence(disk: Disk, { target, generationId, mayBeDrill }: PendingFence): Promise<void> {
  const { memberDir, url, epoch, voterIds } = target;
  const stem = `${folderIn(memberDir)}/${formatId(target.witnessId)}`;
  await disk.mkdir(folderIn(memberDir));
  await disk.syncDirectory(memberDir);

  const tokens = (await readTextFile(disk, tokenPathIn(memberDir))) ?? "";
  await replaceTextFile(disk, { path: `${stem}.token`, text: tokens });

  const fields = { url, epoch, voters: voterIds.map(formatId), generation: formatId(generationId), mayBeDrill };
  await replaceTextFile(disk, { path: `${stem}.json`, text: `${JSON.stringify(fields)}\n` });
}

/** Starts to retry the pending fences of a running member in the background, until they are settled or the member stops. */
export async function resumePendingFences(ports: RecoveryPorts, member: Member): Promise<void> {
  const { disk, log } = ports;
  const folder = folderIn(memberPaths(member.options).member);
  if ((await disk.stat(folder)) === undefined) return;

  for (const name of await disk.readdir(folder)) {
    if (!name.endsWith(".json")) continue;

    const stem = `${folder}/${name.slice(0, -".json".length)}`;
    const pending = await readPendingFence(member, stem);
    if (pending === undefined) log.error("ignored a malformed pending fence", { path: `${stem}.json` });
    else void settle(ports, { member, pending, stem }).catch((error: Error) => member.fail(error));
  }
}

async function readPendingFence(member: Member, stem: string): Promise<PendingFence | undefined> {
  const { ports, options, clusterId, memberId } = member;
  const fields = objectIn((await readTextFile(ports.disk, `${stem}.json`)) ?? "") ?? {};
  const { url, epoch, voters, generation, mayBeDrill } = fields;
  if (typeof url !== "string" || typeof epoch !== "number" || !Array.isArray(voters)) return undefined;

  const witnessId = parseId(stem.slice(stem.lastIndexOf("/") + 1));
  const generationId = parseId(String(generation));
  if (witnessId === undefined || generationId === undefined) return undefined;

  const voterIds = voters.flatMap((id) => parseId(String(id)) ?? []);
  const files = { memberDir: memberPaths(options).member, tokenPath: `${stem}.token` };
  const target = { witnessId, url, epoch, clusterId, memberId, voterIds, ...files };
  return { target, generationId, mayBeDrill: mayBeDrill === true };
}

/** Retries a pending fence, and removes its files once it is written or void. */
async function settle(
  ports: RecoveryPorts,
  { member, pending, stem }: { readonly member: Member; readonly pending: PendingFence; readonly stem: string },
): Promise<void> {
  const { clock, disk, log } = ports;
  const { lifetime, membership, options } = member;
  const { url } = pending.target;
  const path = `${stem}.json`;

  // The recovery's entry may still have to be applied. A member that serves without it has canceled the recovery.
  const hasRecovered = () => membership.generations.some(({ id }) => id === pending.generationId);
  while (!lifetime.isOver && !hasRecovered() && !member.serving) await waitMs(clock, options.heartbeatMs);

  for (let attempt = 0; !lifetime.isOver && hasRecovered(); attempt++) {
    const outcome = await tryFence(ports, pending);
    if (!(outcome instanceof Error)) {
      log.info(outcome, { url });
      break;
    }

    if (attempt === 0)
      log.warn("cannot fence the old witness, so old members could lead; will retry", {
        url,
        path,
        error: outcome.message,
      });
    await waitMs(clock, signOfLifeMs);
  }
  if (lifetime.isOver) return;

  try {
    await disk.remove(path);
    await disk.remove(`${stem}.token`);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    log.warn("failed to remove a pending fence", { path, error: error.message });
  }
}

/** Returns the message to log if the witness needs no further attempt, or else the reason why this attempt has failed. */
async function tryFence(ports: RecoveryPorts, { target, mayBeDrill }: PendingFence): Promise<string | Error> {
  const activity = mayBeDrill ? await consultWitness(ports, target, { hasMoved: true }) : undefined;
  if (activity instanceof Error) return activity;
  if (activity !== undefined && looksLikeDrill(activity))
    return "left the witness to the original cluster, which is running: this recovery is a drill";

  return withWitness(ports, target, async (witness) => {
    const evidence = activity ?? (await witness.consult());
    if (isFenced(evidence.record)) return "the old witness is already fenced";
    return (await witness.fence(evidence))
      ? "fenced the old witness"
      : new Error("another member is using the witness");
  });
}

function folderIn(memberDir: string): string {
  return `${memberDir}/pending-fences`;
}
