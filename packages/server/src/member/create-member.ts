/**
 * Builds a member from its parts, passing each finished part to the next: local state, log, request path, cluster,
 * lifecycle. An earlier part reaches a later one only through events, `Services` or the `LogConsumer`. Nothing runs
 * before `Member.run`.
 */

import { CompactionRequest } from "@etcd-ts/proto";
import { PeerReport } from "./cluster/peer-report.ts";
import { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import { AutoCompactor } from "./leader/auto-compactor.ts";
import { LeaderTasks } from "./leader/leader-tasks.ts";
import { Lifecycle } from "./lifecycle.ts";
import { createLocalState, type MemberStart } from "./local-state.ts";
import { Member } from "./member.ts";
import type { MemberCore } from "./member-core.ts";
import { declareGauges } from "./member-metrics.ts";
import { electionTicks } from "./member-options.ts";
import type { LogConsumer } from "./replicated-log.ts";
import type { CreateReplication, Replication } from "./replication.ts";
import { ApplyMonitor } from "./requests/apply-monitor.ts";
import { CommitMonitor } from "./requests/commit-monitor.ts";
import { HiddenLag } from "./requests/hidden-lag.ts";
import { RequestPath } from "./requests/request-path.ts";
import { SpaceManager } from "./space/space-manager.ts";
import { spaceSection } from "./space/space-report.ts";

/** Creates a member from its opened state: `createMember`, or a function that also adds features. */
export type CreateMember<Created extends Member> = (start: MemberStart, replication: CreateReplication) => Created;

/** Creates a member without optional features. */
export function createMember(start: MemberStart, createReplication: CreateReplication): Member {
  const local = createLocalState(start);
  const { ports, options, events, services } = local;

  const log = createReplication(local, start);
  const requests = new RequestPath(local, { opened: log, ids: start.ids });
  const core: MemberCore = { local, log, requests, state: local.state, leader: log.replicatedLog.leader };

  const applyMonitor = new ApplyMonitor(ports.log, 3 * electionTicks(options));
  const hiddenLag = new HiddenLag(requests.reads, electionTicks(options));
  const compactor = createAutoCompactor(core);
  const report = new PeerReport(local);

  const replication = log.connect(core);
  const { cluster } = replication;
  const space = new SpaceManager(core, { compactor, spareLog: replication.spareLog });
  report.provide(spaceSection, () => space.report);
  const commitMonitor = new CommitMonitor(core, cluster);
  cluster.serve((request) => services.servePeer(request));
  log.replicatedLog.attach(createConsumer(requests, replication));

  services.add([
    compactor,
    new CorruptionMonitor(core, replication.peerHashes),
    new LeaderTasks(core, cluster),
    space,
    commitMonitor,
    report,
  ]);

  const { lock, onFatal } = start;
  const lifecycle = new Lifecycle({ core, replication, applyMonitor, hiddenLag, lock, onFatal });

  events.leaderElected.subscribe(() => cluster.leaders.elected());
  // Resume the proposals that stayed queued while there was no leader or while backend commits lagged.
  events.leaderChanged.subscribe(() => requests.proposer.schedule());
  events.backendCommitted.subscribe(() => requests.proposer.schedule());
  events.failed.subscribe((error) => lifecycle.fail(error));

  const member = new Member({ core, replication, lifecycle, space, report, applyMonitor, commitMonitor });
  declareGauges(ports.metrics, member);
  local.state.backend.onCorruption?.(events.failed.emit);
  return member;
}

/** Routes the output of the replicated log to the components that handle it. */
function createConsumer({ applier, reads, proposer }: RequestPath, replication: Replication): LogConsumer {
  return {
    appliedIndex: () => applier.appliedIndex,
    apply: (entries) => applier.apply(entries),
    paused: () => applier.paused,
    confirmReads: (states) => {
      reads.confirm(states);
      reads.release(applier.appliedIndex);
    },
    installSnapshot: replication.installSnapshot,
    retryProposals: () => proposer.schedule(),
  };
}

function createAutoCompactor({ local, leader, requests }: MemberCore): AutoCompactor {
  const { clock, log } = local.ports;

  return new AutoCompactor(
    {
      clock,
      log,
      currentRevision: () => local.state.store.currentRevision,
      isLeader: () => leader.isSelf && !local.services.isReadOnly,
      compact: (revision, done) =>
        requests.proposeWhileLeading("compaction", CompactionRequest.encode({ revision, physical: false }), done),
    },
    local.options.autoCompaction,
  );
}
