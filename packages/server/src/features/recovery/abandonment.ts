/**
 * Stops a survivor whose recovery an operator has abandoned with `etcdutl rejoin --keep-data` on the old members, even if it cannot
 * reach them. Their leader says so in the fenced witness, which the survivor reads for as long as it is the only voter.
 * `member/fenced-witness.json` names that witness, and the generation that the recovery began.
 */
import { waitMs, within } from "../../lib/wait.ts";
import { type Identity, type Member, memberPaths, type Supersession } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId, type Membership, parseId } from "../../state/membership/index.ts";
import { readOverruledFence } from "../witness/index.ts";
import { type RecoveryPorts, signOfLifeMs, type WitnessTarget, withWitness } from "./consult-witness.ts";
import { objectIn } from "./recovery-files.ts";
import type { Directories } from "./survivor.ts";

/** The timeout for reading the old witness. It is short, because a start must not depend on that witness. */
const readMsMax = 2_000;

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

/** Returns why a member must wait for an operator, if it is a lone survivor whose fence the old members have overruled. */
export async function findAbandonment(ports: RecoveryPorts, recovered: Recovered): Promise<Supersession | undefined> {
  const { disk, clock } = ports;
  const { options, membership, clusterId, memberId } = recovered;
  const memberDir = memberPaths(options).member;

  const { witness, url, generation } = objectIn((await readTextFile(disk, pathIn(memberDir))) ?? "") ?? {};
  const witnessId = parseId(String(witness));
  const isLoneSurvivor =
    membership.voters.length === 1 && membership.generations.at(-1)?.id === parseId(String(generation));
  if (witnessId === undefined || typeof url !== "string" || !isLoneSurvivor) return undefined;

  const target = { witnessId, url, epoch: 0, clusterId, memberId, memberDir };
  const isOverruled = await within(
    clock,
    readMsMax,
    withWitness(ports, target, (access) => access.isOwnFenceOverruled()),
  );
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

/** Repeats `findAbandonment` and stops the member if need be, until it serves with other voters, which confirms the recovery. */
export async function watchForAbandonment(ports: RecoveryPorts, member: Member): Promise<void> {
  const { disk, clock } = ports;
  const { lifetime, options } = member;
  const memberDir = memberPaths(options).member;

  while (!lifetime.isOver && (await disk.stat(pathIn(memberDir))) !== undefined) {
    const hasGrown = member.serving && member.membership.voters.length > 1;
    if (hasGrown) return await forgetFencedWitness(disk, memberDir);

    const abandonment = await findAbandonment(ports, member);
    if (lifetime.isOver) return;
    if (abandonment !== undefined) return member.events.superseded.emit(abandonment);
    await waitMs(clock, signOfLifeMs);
  }
}

function pathIn(memberDir: string): string {
  return `${memberDir}/fenced-witness.json`;
}
