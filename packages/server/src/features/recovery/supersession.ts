/**
 * Decides whether an old witness shows that another history has superseded that of a recovered cluster (ADR 0033): the old members
 * have overruled the cluster's fence, or another recovery has fenced the witness.
 */
import { EntryType } from "@etcd-ts/raft";
import { within } from "../../lib/wait.ts";
import { entriesAfter, type Identity, memberPaths, type OwnHistory, type Supersession } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { decodeCommittedChange } from "../../state/apply/index.ts";
import { changeOldWitnesses, formatId, type Membership, type OldWitness } from "../../state/membership/index.ts";
import { decodeRecord, type FenceBreach, fenceText, findBreach, readOverruledFences } from "../witness/index.ts";
import { type RecoveryPorts, withPlace } from "./consult-witness.ts";
import type { Directories } from "./survivor.ts";

/** The timeout for reading an old witness before a start or a diagnosis. It is short, because neither may depend on that witness. */
export const oldWitnessReadMsMax = 2_000;

const loses = "the writes that this member's cluster has accepted since its recovery";
const choice =
  "save this member's keys with etcdutl export, then join that cluster with etcdutl rejoin; or to keep this history and stop that " +
  "cluster, run etcdutl rejoin --keep-data if the remaining members are a majority, or else etcdutl recover-quorum " +
  "--accept-data-loss here (docs/disaster-recovery.md)";

/** A member's log, and the old witnesses that it has applied. */
interface OldWitnessHistory extends Omit<OwnHistory, "membership"> {
  readonly membership: Pick<Membership, "oldWitnesses">;
}

/** A member that does not run yet. */
interface StoppedMember extends Identity, Directories {
  readonly history: OldWitnessHistory;
}

/** The evidence in a witness that another history was chosen. */
export interface Superseded {
  /** A description of the evidence, without advice. */
  readonly cause: string;
  readonly stop: Required<Supersession>;
}

/** Returns why a member must not start, if an old witness shows a reason. One that fails or responds too late shows none. */
export async function findSupersession(ports: RecoveryPorts, member: StoppedMember): Promise<Superseded | undefined> {
  const { clock, disk } = ports;
  const { clusterId, memberId, history } = member;

  const readings = oldWitnessesOf(history).map(async (witness) => {
    const address = { witnessId: witness.id, url: witness.url, clusterId, memberId };
    const reading = withPlace(ports, address, (place) => findBreach(place, witness));
    const breach = await within(clock, oldWitnessReadMsMax, reading);
    if (breach === undefined || breach instanceof Error) return undefined;

    return await judgeBreach(breach, { witness, disk, directories: member });
  });
  return (await Promise.all(readings)).find((one) => one !== undefined);
}

/** Returns a member's old witnesses, with the committed changes that its store lacks after a crash. */
function oldWitnessesOf({ raftLog, appliedIndex, membership }: OldWitnessHistory): readonly OldWitness[] {
  const { commit } = raftLog.initialState().hardState;
  return entriesAfter(raftLog, appliedIndex)
    .filter(({ type, index }) => type !== EntryType.normal && index <= commit)
    .flatMap((entry) => decodeCommittedChange(entry).oldWitness ?? [])
    .reduce(changeOldWitnesses, membership.oldWitnesses);
}

/** Returns why a breach must stop a member, or undefined if the member may close it with a new fence. */
export async function judgeBreach(
  { kind, payload }: FenceBreach,
  { witness: { pending }, disk, directories }: { witness: OldWitness; disk: Disk; directories: Directories },
): Promise<Superseded | undefined> {
  const fence = fenceText(payload);
  if (kind === "open") return undefined;
  if (kind === "rival" && pending !== undefined && (pending.acceptsLoss || pending.voidFences.includes(fence)))
    return undefined;

  const overruled = await readOverruledFences({ disk, memberDir: memberPaths(directories).member });
  if (overruled.includes(fence)) return undefined;

  const cause =
    kind === "rival"
      ? `another quorum recovery, on member ${formatId(decodeRecord(payload).writer)}, has fenced the old witness, and its cluster may be serving`
      : "an operator has abandoned this cluster's quorum recovery with etcdutl rejoin --keep-data, and the old cluster may be serving";
  const code = kind === "rival" ? "fenced" : "abandoned";
  return { cause, stop: { code, reason: `${cause}; ${choice}`, loses, mayKeepData: true, fence } };
}
