/**
 * Fences a witness that was unreachable during a quorum recovery, however many restarts later it returns. Until then, the old
 * members could lead with it. Each pending fence is a file `member/pending-fences/<witness ID>.json`.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import { catchUp, type Member, memberPaths } from "../../member/index.ts";
import { type Disk, DiskError, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";
import { fenceText, readOverruledFence, type WitnessFence } from "../witness/index.ts";
import { type RecoveryPorts, signOfLifeMs, type WitnessTarget, withWitness } from "./consult-witness.ts";
import { objectIn } from "./recovery-files.ts";

/** A fence that a recovery could not write. */
export interface PendingFence {
  readonly target: WitnessTarget;
  /** The generation that the recovery begins. The fence is void without it, because the recovery was canceled. */
  readonly generationId: bigint;
  /** Whether the recovery was `--force-new-cluster` at a new address, which is a drill if the original member turns out to run. */
  readonly mayBeDrill: boolean;
  readonly acceptsLoss: boolean;
  /** The hexadecimal ID of the member whose recovery has fenced the witness first, if one has. */
  readonly rival?: string;
}

/** A pending fence, its file, and the running member that retries it. */
interface Retry extends PendingFence {
  readonly path: string;
  readonly member: Member;
}

/** Stores a pending fence durably. */
export async function storePendingFence(disk: Disk, { target, generationId, ...intent }: PendingFence): Promise<void> {
  const { memberDir, witnessId, url, epoch } = target;
  await disk.mkdir(pendingFolderIn(memberDir));
  await disk.syncDirectory(memberDir);

  const text = `${JSON.stringify({ url, epoch, generation: formatId(generationId), ...intent })}\n`;
  await replaceTextFile(disk, { path: `${pendingFolderIn(memberDir)}/${formatId(witnessId)}.json`, text });
}

/** Starts to retry the pending fences of a running member in the background, until they are settled or the member stops. */
export async function resumePendingFences(ports: RecoveryPorts, member: Member): Promise<void> {
  const { disk, log } = ports;
  for (const { witnessId, path } of await listPendingFences(member)) {
    const pending = decodePendingFence(member, { witnessId, text: (await readTextFile(disk, path)) ?? "" });
    if (pending === undefined) log.error("ignored a malformed pending fence", { path });
    else void settle(ports, { ...pending, path, member }).catch((error: Error) => member.fail(error));
  }
}

/** Returns the problem of each pending fence of a member, for `etcdctl doctor`. */
export async function pendingFenceProblems(member: Member): Promise<doctorpb.Problem[]> {
  const problems = (await listPendingFences(member)).map(async ({ path }) => {
    const { rival } = objectIn((await readTextFile(member.ports.disk, path)) ?? "") ?? {};
    const message =
      typeof rival === "string"
        ? `${rivalRisk(rival)}. Stop one of them for good, and to keep this one, delete ${path}`
        : "its quorum recovery has not fenced the old witness yet, so old members may be serving too. Make that witness reachable. " +
          `If it is lost for good, make sure that the old members are stopped, and delete ${path}`;
    return { message, command: "", loses: "", isCritical: rival !== undefined };
  });
  return await Promise.all(problems);
}

function rivalRisk(rivalId: string): string {
  return `the old witness shows another quorum recovery, on member ${rivalId}, so two recovered clusters may be serving`;
}

async function listPendingFences({ ports: { disk }, options }: Member): Promise<{ witnessId: bigint; path: string }[]> {
  const folder = pendingFolderIn(memberPaths(options).member);
  if ((await disk.stat(folder)) === undefined) return [];

  return (await disk.readdir(folder)).flatMap((name) => {
    const witnessId = name.endsWith(".json") ? parseId(name.slice(0, -".json".length)) : undefined;
    return witnessId === undefined ? [] : { witnessId, path: `${folder}/${name}` };
  });
}

function decodePendingFence(
  { options, clusterId, memberId }: Member,
  { witnessId, text }: { readonly witnessId: bigint; readonly text: string },
): PendingFence | undefined {
  const { url, epoch, generation, mayBeDrill, acceptsLoss } = objectIn(text) ?? {};
  const generationId = typeof generation === "string" ? parseId(generation) : undefined;
  if (typeof url !== "string" || typeof epoch !== "number" || generationId === undefined) return undefined;

  const target = { witnessId, url, epoch, clusterId, memberId, memberDir: memberPaths(options).member };
  return { target, generationId, mayBeDrill: mayBeDrill === true, acceptsLoss: acceptsLoss === true };
}

/** Retries a pending fence, and removes its file once it is written or void. */
async function settle(ports: RecoveryPorts, retry: Retry): Promise<void> {
  const { path, member } = retry;
  if (await hasRecovered(retry)) await keepTrying(ports, retry);
  if (member.lifetime.isOver) return;

  await ports.disk.remove(path).catch((error: Error) => {
    if (!(error instanceof DiskError)) throw error;
    ports.log.warn("failed to remove a pending fence", { path, error: error.message });
  });
}

/** Resolves with whether the recovery took place. The member may still have to apply its entry, so it must catch up to rule that out. */
async function hasRecovered({ member, generationId }: Retry): Promise<boolean> {
  const { ports, options, lifetime, membership } = member;
  const isApplied = () => membership.generations.some(({ id }) => id === generationId);

  while (!lifetime.isOver && !isApplied()) {
    if (member.serving && (await catchUp(member)) === undefined) break;
    if (!lifetime.isOver) await waitMs(ports.clock, options.heartbeatMs);
  }
  return isApplied();
}

/** Tries to fence the witness until it needs no further attempt, an operator deletes the file, or the member stops. */
async function keepTrying(ports: RecoveryPorts, retry: Retry): Promise<void> {
  const { clock, log } = ports;
  const { member, target, path } = retry;
  const { url } = target;

  for (let attempt = 0; !member.lifetime.isOver; attempt++) {
    if ((await ports.disk.stat(path)) === undefined) return;

    const outcome = await withWitness(ports, target, (witness) => tryFence(witness, retry));
    if (member.lifetime.isOver) return;
    if (outcome === "fenced") return log.info("fenced the old witness", { url });
    if (outcome === "drill")
      return log.warn("did not fence the witness: the original member is running, so this recovery is a drill", {
        url,
      });

    if (attempt === 0)
      log.warn("cannot fence the old witness, so old members could lead; will retry", {
        url,
        path,
        error: outcome.message,
      });
    await waitMs(clock, signOfLifeMs);
  }
}

/** Makes one attempt. Does not replace the fence of another recovery, which would have had this one refused. */
async function tryFence(witness: WitnessFence, retry: Retry): Promise<"fenced" | "drill" | Error> {
  const { member, target, mayBeDrill, acceptsLoss } = retry;
  const { ports, lifetime, memberId } = member;
  if (mayBeDrill) {
    const token = await witness.tokenOf(memberId);
    if (!lifetime.isOver) await waitMs(ports.clock, signOfLifeMs);
    if ((await witness.tokenOf(memberId)) !== token) return "drill";
  }

  const evidence = await witness.consult();
  const overruled = await readOverruledFence({ disk: ports.disk, memberDir: target.memberDir });
  if (lifetime.isOver) return new Error("the member has stopped");

  const fence = fenceText(evidence.payload);
  if (evidence.rivalId !== undefined && !acceptsLoss && fence !== overruled?.text) {
    await reportRival(retry, { rival: formatId(evidence.rivalId), fence });
    return new Error("another recovery has fenced it");
  }
  return (await witness.fence(evidence)) ? "fenced" : new Error("another member is using the witness");
}

/** Stops a lone survivor. A cluster that has grown would go on without it, so there the rival is recorded for `etcdctl doctor`. */
async function reportRival(retry: Retry, { rival, fence }: { rival: string; fence: string }): Promise<void> {
  const { member, target, generationId, mayBeDrill, acceptsLoss } = retry;
  const pending = { target, generationId, mayBeDrill, acceptsLoss };
  const { disk } = member.ports;

  if (member.membership.voters.length > 1) {
    if ((await disk.stat(retry.path)) !== undefined) await storePendingFence(disk, { ...pending, rival });
    return;
  }

  member.events.superseded.emit({
    code: "fenced",
    reason: `${rivalRisk(rival)}; stop one for good, and to keep this one, run etcdutl rejoin --keep-data (docs/disaster-recovery.md)`,
    loses: "this cluster's history",
    mayKeepData: true,
    fence,
  });
}

/** Returns the folder of the pending fences, given the folder `member` of a data directory. */
export function pendingFolderIn(memberDir: string): string {
  return `${memberDir}/pending-fences`;
}
