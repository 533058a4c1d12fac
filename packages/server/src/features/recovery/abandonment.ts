/**
 * Stops a survivor whose recovery an operator has abandoned with `etcdutl rejoin --keep-data` on the old members, even if it cannot
 * reach them. Their leader says so in the fenced witness, which the survivor reads for as long as it is the only voter.
 * `member/fenced-witness.json` names that witness, and the generation that the recovery began.
 */
import { waitMs, within } from "../../lib/wait.ts";
import { type Identity, type Member, memberPaths, type Supersession } from "../../member/index.ts";
import { type Disk, DiskError, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId, type Membership, parseId } from "../../state/membership/index.ts";
import { readOverruledFence } from "../witness/index.ts";
import { type RecoveryPorts, signOfLifeMs, type WitnessTarget, withWitness } from "./consult-witness.ts";
import { objectIn } from "./recovery-files.ts";
import type { Directories } from "./survivor.ts";

/** The timeout for reading the old witness at a start. It is short, because a start must not depend on that witness. */
const startReadMsMax = 2_000;

/** A member whose store is open. */
interface Recovered extends Identity {
  readonly options: Directories;
  readonly membership: Membership;
}

/** Durably records the witness that a recovery fences, in place of that of an earlier recovery. */
export function storeFencedWitness(
  disk: Disk,
  { target, generationId }: { target: WitnessTarget; generationId: bigint },
) {
  const fields = { witness: formatId(target.witnessId), url: target.url, generation: formatId(generationId) };
  return replaceTextFile(disk, { path: pathIn(target.memberDir), text: `${JSON.stringify(fields)}\n` });
}

/** Durably forgets the witness that an earlier recovery has fenced, if there is one. */
export async function forgetFencedWitness(disk: Disk, memberDir: string): Promise<void> {
  if ((await disk.stat(pathIn(memberDir))) === undefined) return;

  await disk.remove(pathIn(memberDir));
  await disk.syncDirectory(memberDir);
}

/**
 * Returns why a starting member must wait for an operator, if it is a lone survivor whose fence the old members have overruled. A
 * witness that responds too late is left to `watchForAbandonment`.
 */
export function findAbandonment(ports: RecoveryPorts, recovered: Recovered): Promise<Supersession | undefined> {
  return within(ports.clock, startReadMsMax, readAbandonment(ports, recovered));
}

async function readAbandonment(ports: RecoveryPorts, recovered: Recovered): Promise<Supersession | undefined> {
  const { disk } = ports;
  const { options, membership, clusterId, memberId } = recovered;
  const memberDir = memberPaths(options).member;

  const { witness, url, generation } = objectIn((await readTextFile(disk, pathIn(memberDir))) ?? "") ?? {};
  const witnessId = parseId(String(witness));
  const generationId = parseId(String(generation));
  const isLoneSurvivor = membership.voters.length === 1 && membership.generations.some(({ id }) => id === generationId);
  if (witnessId === undefined || typeof url !== "string" || !isLoneSurvivor) return undefined;

  const target = { witnessId, url, epoch: 0, clusterId, memberId, memberDir };
  const isOverruled = await withWitness(ports, target, (access) => access.isOwnFenceOverruled());
  const fence = `abandoned ${generation}`;
  if (isOverruled !== true || (await readOverruledFence({ disk, memberDir }))?.text === fence) return undefined;

  return {
    code: "abandoned",
    reason:
      "an operator has abandoned this member's quorum recovery with etcdutl rejoin --keep-data on the old members, which may be " +
      "serving; join them with etcdutl rejoin, or if they are stopped for good, add --keep-data",
    loses: "the writes that this member has accepted since its recovery",
    mayKeepData: true,
    fence,
  };
}

/** Keeps looking for an abandonment and stops the member if need be, until it serves with other voters, which confirms the recovery. */
export async function watchForAbandonment(ports: RecoveryPorts, member: Member): Promise<void> {
  while (!member.lifetime.isOver) {
    const isSettled = await checkOnce(ports, member).catch((error: Error) => {
      if (!(error instanceof DiskError)) throw error;
      return false;
    });
    if (isSettled || member.lifetime.isOver) return;

    // A member that does not serve yet may still have to apply its recovery.
    await waitMs(ports.clock, member.serving ? signOfLifeMs : member.options.electionMs);
  }
}

/** Returns whether the member needs no further check. */
async function checkOnce(ports: RecoveryPorts, member: Member): Promise<boolean> {
  const memberDir = memberPaths(member.options).member;
  if ((await ports.disk.stat(pathIn(memberDir))) === undefined) return true;

  if (member.serving && member.membership.voters.length > 1) {
    await forgetFencedWitness(ports.disk, memberDir);
    return true;
  }

  const abandonment = await readAbandonment(ports, member);
  if (abandonment !== undefined && !member.lifetime.isOver) member.events.superseded.emit(abandonment);
  return abandonment !== undefined;
}

function pathIn(memberDir: string): string {
  return `${memberDir}/fenced-witness.json`;
}
