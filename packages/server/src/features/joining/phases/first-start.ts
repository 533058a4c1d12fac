/**
 * The first start of a member with `--join`: polls the listed peers until it can bootstrap with them or join their
 * cluster.
 */

import { assert, required } from "../../../lib/assert.ts";
import { fieldsOf, validated } from "../../../lib/json-schema.ts";
import { waitMs } from "../../../lib/wait.ts";
import type { MemberOptions, MemberPorts } from "../../../member/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import { listCommand } from "../decide/backup-waits.ts";
import { decide } from "../decide/decide.ts";
import { initialIdsIn, type StartDecision, type StartView } from "../decide/empty-rules.ts";
import { peerWaits, type WaitCode } from "../decide/wait-causes.ts";
import { type JoinConfig, type JoinIntent, readIntent, writeIntent } from "../files/join-intent.ts";
import { hasOldData } from "../files/old-data.ts";
import { pauseMsAfter } from "../joining-timing.ts";
import type { Callers } from "../peers/callers.ts";
import { clusterNameOf } from "../peers/cluster-name.ts";
import type { PeerAuth } from "../peers/peer-auth.ts";
import {
  hasSameItems,
  joinPaths,
  joinStatuses,
  json,
  type Participant,
  type PeerStatus,
  type Placement,
  placementSchema,
  type StatusResponse,
  statusOf,
} from "../peers/protocol.ts";
import { surveyPeers } from "../peers/survey.ts";
import { DirectoryRestored, type InitialData, InitialRestore } from "./initial-restore.ts";
import type { Waiting } from "./waiting.ts";

interface FirstStartParts {
  readonly options: MemberOptions & { readonly initialData?: InitialData | undefined };
  readonly join: JoinConfig;
  readonly settings: StartView["settings"];
  readonly auth: PeerAuth;
  readonly callers: Callers;
  readonly waiting: Waiting;
}

/** The time in which members that start together normally bootstrap. */
const quietMs = 5_000;

/** Bootstraps or joins a cluster for a member that has no WAL. The caller holds the lock of the data directory. */
export class FirstStart {
  /** The response to status requests while this member waits; undefined before and afterwards. */
  status: PeerStatus | undefined;
  /** The reason why this member bootstrapped a cluster; undefined unless it decided to do so during this start. */
  bootstrapReason: string | undefined;
  readonly #ports: MemberPorts;
  readonly #parts: FirstStartParts;
  readonly #restore: InitialRestore | undefined;
  readonly #startedMs: number;
  /** Whether a member of a cluster has responded in the last round. */
  #hasCluster = false;
  #loggedReason = "";

  constructor(ports: MemberPorts, parts: FirstStartParts) {
    this.#ports = ports;
    this.#startedMs = ports.clock.nowMs();
    this.#parts = parts;
    this.#restore = parts.options.initialData && new InitialRestore(ports.clock, parts.options.initialData);
  }

  /**
   * Polls until this member can bootstrap or join a cluster, and returns the stored `JoinIntent`. Rejects if the
   * cluster refuses it, and with `DirectoryRestored` once it has restored a backup instead.
   */
  async run(): Promise<JoinIntent> {
    const { disk, clock } = this.#ports;
    const { options, join, waiting } = this.#parts;
    const { name, advertisePeerUrls, dataDir } = options;
    const stored = await readIntent(disk, options);
    const isOwn = stored?.self.name === name && hasSameItems(stored.self.peerUrls, advertisePeerUrls);
    const resumed = isOwn && !stored.hasWal ? stored : undefined;
    if (resumed?.placement !== undefined) return resumed;
    let self = resumed?.self ?? (await this.#chooseId());
    const state = (await hasOldData(disk, dataDir)) ? "removed" : "empty";
    this.status = statusOf({
      state,
      self,
      clusterName: clusterNameOf(options),
      bootstrapExpect: join.bootstrapExpect,
    });
    this.#reportSource([]);
    for (let round = 0; ; round++) {
      const outcome = await this.#round(self);
      if (typeof outcome === "object") {
        assert(
          outcome.members.some(({ id }) => id === self.id),
          "a placement includes the new member",
        );
        await this.#updateProgress("joining the cluster");
        await waiting.clear();
        this.status = undefined;
        await writeIntent(disk, options, { self, placement: outcome });
        return { self, placement: outcome };
      }
      if (outcome === "newId") {
        self = await this.#chooseId();
        this.status = { ...this.status, self };
      }
      await waitMs(clock, pauseMsAfter(round));
    }
  }

  get #shownStatus(): PeerStatus {
    return required(this.status, "a member shows its status to peers for as long as it decides");
  }

  async #chooseId(): Promise<Participant> {
    const { disk, random } = this.#ports;
    const { name, advertisePeerUrls: peerUrls } = this.#parts.options;
    const self = { id: formatId(random.uint64() || 1n), name, peerUrls };
    await writeIntent(disk, this.#parts.options, { self });
    return self;
  }

  async #decide(self: Participant): Promise<StartDecision> {
    const { options, join, settings, callers } = this.#parts;
    const responses = await surveyPeers(this.#ports.peerClient, join.urls, { id: self.id, except: self.peerUrls });
    this.#hasCluster = responses.some(({ status }) => status?.state === "member");
    if (!this.#hasCluster) this.#restore?.renewFinding();
    this.#reportSource(responses);

    return decide("empty", {
      self,
      callers: callers.hasListened ? callers.recent : undefined,
      clusterName: clusterNameOf(options),
      bootstrapExpect: join.bootstrapExpect,
      settings,
      hasOldData: this.#shownStatus.state === "removed",
      responses,
      backup: this.#restore?.takeState(),
    });
  }

  /** Adds to `status` what the peers must know before they restore a backup, or bootstrap without it. */
  #reportSource(responses: readonly StatusResponse[]): void {
    if (this.#restore === undefined) return;

    this.status = { ...this.#shownStatus, follows: initialIdsIn(responses), backup: this.#restore.finding };
  }

  /**
   * Returns whether to serve probes and `etcdctl doctor` while the peers are missing or disagree. A script may take an
   * open client port for a running cluster, so a bootstrap has some time first, and one without a backup opens none.
   */
  #showsWait(): boolean {
    if (this.#restore === undefined || this.#hasCluster) return false;
    return this.#restore.finding?.kind === "used" || this.#ports.clock.nowMs() >= this.#startedMs + quietMs;
  }

  async #round(self: Participant): Promise<Placement | "newId" | undefined> {
    const { waiting, settings } = this.#parts;
    const decision = await this.#decide(self);
    if (decision.kind !== "readBackup" && decision.kind !== "restore")
      this.status = { ...this.#shownStatus, emptyIds: ("emptyIds" in decision && decision.emptyIds) || [] };

    switch (decision.kind) {
      case "readBackup":
        // The peers may change meanwhile, so the next round decides.
        return void (await this.#restore?.examine(decision.peerUrls));
      case "awaitBackup":
        return this.#needsOperator("backup", decision.reason, listCommand(settings));
      case "restore":
        return this.#restoreBackup();
      case "awaitRestore":
      case "wait":
        if (decision.kind === "awaitRestore" || this.#showsWait()) await waiting.setProgress(decision.reason);
        return this.#waits(decision.reason);
      case "called": {
        // Do not join the caller's cluster automatically: the incoming connection is not authenticated, so this member
        // must not send its join token to that URL.
        const { clusterId, peerUrls } = decision.caller;
        return this.#needsOperator(
          "second-cluster",
          `this member has no data, but cluster ${clusterId} dials it: ` +
            `mount its volume, or add ${peerUrls[0]} to --join`,
        );
      }
      case "newId":
        return "newId";
      case "join":
        return this.#register(self, decision.leaderUrl);
      case "bootstrap":
        this.bootstrapReason = decision.reason;
        this.#ports.log.info("bootstrapping a cluster", {
          "cluster-id": decision.placement.clusterId,
          reason: decision.reason,
        });
        return decision.placement;
      default:
        return decision satisfies never;
    }
  }

  async #restoreBackup(): Promise<undefined> {
    const { waiting } = this.#parts;
    this.#ports.log.warn("all members are empty: restoring the backup");
    await waiting.setProgress("restoring the backup");
    await waiting.clear();
    if (!(await this.#restore?.attempt())) return undefined;

    await waiting.setProgress("starting on the restored data");
    throw new DirectoryRestored();
  }

  /** Keeps the progress current, once it is shown. */
  async #updateProgress(step: string): Promise<void> {
    if (this.#parts.waiting.progress !== undefined) await this.#parts.waiting.setProgress(step);
  }

  async #register(self: Participant, leaderUrl: string): Promise<Placement | "newId" | undefined> {
    const { peerClient, log } = this.#ports;
    const body = json({ self, clusterName: clusterNameOf(this.#parts.options), token: await this.#parts.auth.token() });
    const response = await peerClient
      .ask(leaderUrl, { method: "POST", path: joinPaths.join, body })
      .catch((error: Error) => error);
    if (response instanceof Error) return this.#waits(peerWaits.joinFailed(leaderUrl, response.message));
    const { status } = response;
    const fields = fieldsOf(response.body);
    const placement = status === joinStatuses.ok ? validated(placementSchema, fields) : undefined;
    if (placement?.members.some(({ id }) => id === self.id)) {
      log.info("joining a cluster as a learner", { "cluster-id": placement.clusterId, "local-member-id": self.id });
      return placement;
    }
    if (status === joinStatuses.idUsed) return "newId";
    const reason = typeof fields["error"] === "string" ? fields["error"] : `HTTP ${status}`;
    if (status === joinStatuses.otherCluster) return this.#needsOperator("cluster-name", reason);
    if (status === joinStatuses.refused || status === joinStatuses.duplicate || status === joinStatuses.malformed)
      throw new Error(`${leaderUrl} refused the join request: ${reason}`);
    return this.#waits(reason);
  }

  async #needsOperator(code: WaitCode, reason: string, command = ""): Promise<undefined> {
    await this.#parts.waiting.set({ code, reason, command, loses: "" });
    return undefined;
  }

  async #waits(reason: string): Promise<undefined> {
    await this.#updateProgress(reason);
    await this.#parts.waiting.clear();
    if (reason !== this.#loggedReason) this.#ports.log.warn("waiting to join a cluster", { reason });
    this.#loggedReason = reason;
    return undefined;
  }
}
