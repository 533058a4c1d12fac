/**
 * The Maintenance service, except Snapshot (`snapshot.ts`): Status, Alarm, Defragment, Hash, HashKV, MoveLeader and
 * Downgrade. As in etcd, the MoveLeader response has no header. A member that reports version 3.4 also
 * omits the headers of Alarm and Defragment, and the fields that were added later.
 */
import {
  AlarmAction,
  AlarmType,
  DowngradeAction,
  type DowngradeRequest,
  type DowngradeResponse,
  etcdError,
  type HashKVResponse,
  StatusResponse,
} from "@etcd-ts/proto";
import { alarmName } from "../../state/alarm/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import { answering, type Handlers, orThrow, unary, type V3Router } from "./unary.ts";
import { isOf34, type V3Member } from "./v3-member.ts";

/** Returns the handlers of the Maintenance service, except for Snapshot, which is in `snapshot.ts`. */
export function maintenanceHandlers(router: V3Router, member: V3Member): Omit<Handlers<"Maintenance">, "Snapshot"> {
  return {
    Status: unary((_request, reply) => reply(undefined, status(member))),
    // As in etcd, listing alarms also goes through the Raft log, so the result is current and the call fails without a
    // quorum.
    Alarm: unary(({ action }, reply, call) => {
      // `endpoint health` lists the alarms, often with a certificate that is no user's. `/health` shows them too.
      if (action === AlarmAction.GET) router.callers.mustHaveName(call);
      else router.callers.mustBeRoot(call);
      member.propose("alarm", call.message, (error, response) => {
        if (response !== undefined && !isOf34(member)) response.header = member.currentHeader();
        reply(error, response);
      });
    }),
    Defragment: answering(async () => {
      await member.defragment();
      return { header: isOf34(member) ? undefined : member.currentHeader() };
    }),
    Hash: answering(async (_request, call) => {
      const hash = await member.store.hash(() => !call.cancelled);
      return { header: member.currentHeader(), hash };
    }),
    HashKV: answering(({ revision }, call) => hashKv(member, revision, () => !call.cancelled)),
    Downgrade: answering((request) => downgrade(member, request)),
    MoveLeader: answering(async ({ targetId }) => {
      orThrow(await member.cluster.leadership.moveTo(targetId));
      return { header: undefined };
    }),
  };
}

function status(member: V3Member): StatusResponse {
  const raft = member.raftStatus();
  const { sizeBytes, sizeInUseBytes } = member.sizes;
  const { options, membership } = member;
  const younger = {
    dbSizeQuota: member.local.backendQuota.quotaBytes ?? 0,
    storageVersion: membership.clusterVersion ?? "",
    downgradeInfo: { ...membership.downgrade },
  };
  return StatusResponse.create({
    header: member.currentHeader(),
    version: options.version,
    dbSize: sizeBytes,
    dbSizeInUse: sizeInUseBytes,
    leader: raft.leader,
    raftIndex: raft.commit,
    raftTerm: raft.term,
    raftAppliedIndex: raft.applied,
    errors: statusErrors(member),
    isLearner: member.isLearner,
    ...(isOf34(member) ? {} : younger),
  });
}

function statusErrors(member: V3Member): string[] {
  const noLeader = member.leaderId === 0n ? [etcdError("noLeader").text] : [];
  const alarms = member.alarms.get(AlarmType.NONE);
  const end = isOf34(member) ? " " : "";
  return [...noLeader, ...alarms.map((one) => `memberID:${one.memberId} alarm:${alarmName(one.alarm)}${end}`)];
}

async function hashKv(member: V3Member, revision: number, isWanted: () => boolean): Promise<HashKVResponse> {
  const { store } = member;
  // etcd 3.4 rejects a HashKV at the compaction revision itself, whereas 3.5 and later accept it.
  if (revision > 0 && revision === store.compactRevision && isOf34(member)) throw etcdError("compacted");
  const outcome = await store.hashKv(revision, isWanted);
  if (isFailure(outcome)) throw etcdError(outcome.error);

  const { hash, compactRevision } = outcome;
  const hashRevision = isOf34(member) ? 0 : outcome.hashRevision;
  return { header: member.currentHeader(), hash, compactRevision, hashRevision };
}

async function downgrade(member: V3Member, { action, version }: DowngradeRequest): Promise<DowngradeResponse> {
  const { downgrades } = member.cluster;
  const actions: Readonly<Record<number, () => Promise<Error | undefined>>> = {
    [DowngradeAction.VALIDATE]: () => downgrades.validate(version),
    [DowngradeAction.ENABLE]: () => downgrades.enable(version),
    [DowngradeAction.CANCEL]: () => downgrades.cancel(),
  };
  const act = actions[action];
  if (act === undefined) throw etcdError("unknownMethod");
  orThrow(await act());
  return { header: member.currentHeader(), version: (member.membership.clusterVersion ?? "").replace(/\.0$/, "") };
}
