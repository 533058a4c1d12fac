/** Enables authentication in a new cluster before any member serves clients. The README has the protocol. */

import { emptyBytes, etcdserverpb } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import { catchUp, jsonSection, type Member, MemberCluster, type ReportSection } from "../../member/index.ts";
import { rootName } from "../../state/auth/index.ts";
import { readAppliedTerm } from "../../state/mvcc/index.ts";
import { hasData, isNewCluster, nextStep, type SetupStep } from "./new-cluster.ts";

/** The root user of a new cluster. */
export interface InitialRoot {
  /**
   * Resolves with the bcrypt hash of root's password. If absent, root has no password, and can log in only with a
   * client certificate.
   */
  readonly hashPassword?: (() => Promise<string>) | undefined;
}

/** The options that decide whether this member sets up the root user of a new cluster. */
export interface InitialAuthOptions {
  /** The root user to create. If undefined, this member only waits for peers that set up the root user. */
  readonly root: InitialRoot | undefined;
}

const section: ReportSection<{ readonly setsUpRoot: boolean }> = {
  name: "initial-auth",
  codec: jsonSection(({ setsUpRoot }) => ({ setsUpRoot: setsUpRoot === true })),
};

/** The maximum number of times that a member asks its peers before it starts without responses from a majority. */
const surveysMax = 5;
const pollsPerWarning = 60;

/**
 * Delays publishing a member's client URLs until authentication is enabled in a new cluster, if any member is
 * configured to enable it.
 */
export class InitialAuth {
  readonly #member: Member;
  readonly #root: InitialRoot | undefined;
  readonly #wasRestored: boolean;
  /**
   * Map from peer ID to whether that peer last reported that it sets up the root user. A peer that has crashed since is
   * still waited for.
   */
  readonly #responses = new Map<bigint, boolean>();

  constructor(member: Member, { root }: InitialAuthOptions) {
    this.#member = member;
    this.#root = root;
    this.#wasRestored = hasData(member) && readAppliedTerm(member.state.backend) <= 1;
    member.report.provide(section, () => ({ setsUpRoot: root !== undefined }));
  }

  /** Resolves when the member may publish its client URLs. Rejects if it stops first, or cannot hash the password. */
  async beforePublish(): Promise<void> {
    const member = this.#member;
    const raftCluster = member.cluster instanceof MemberCluster ? member.cluster : undefined;
    if (raftCluster !== undefined && isNewCluster(member)) {
      // Peers that were restored from a snapshot have data that the log does not show.
      await raftCluster.checkBootstrapData();
      await raftCluster.versionDecided();
    }
    if (this.#root === undefined) return raftCluster && this.#waitForPeers();

    if (await this.#isNew()) await this.#setUp(this.#root);
    else if (this.#isLate()) await this.#waitForAuth();
    if (member.auth.store.isEnabled) return;
    member.ports.log.warn(
      "authentication is off: --initial-root-auth and --initial-root-password-file apply only to a new cluster, " +
        'and this one existed before. To turn it on, add the user root and run "etcdctl auth enable"',
    );
  }

  /**
   * Proposes the remaining steps of the root user's setup. Other members may do so too: a repeated step is rejected or
   * changes nothing.
   */
  async #setUp(root: InitialRoot): Promise<void> {
    const { auth, ports, options } = this.#member;
    const hash = await root.hashPassword?.();

    for (;;) {
      await this.#catchUp();
      const step = nextStep(auth);
      if (step === undefined) return;

      const error = await new Promise((resolve) => this.#member.propose(step, requestOf(step, hash), resolve));
      if (error !== undefined && nextStep(auth) === step) await waitMs(ports.clock, options.heartbeatMs);
    }
  }

  /** Returns whether peers have begun to serve without this member, although it was to start with them. */
  #isLate(): boolean {
    const member = this.#member;
    const { options, membership, memberId, cluster, isReadOnly } = member;
    if (!(cluster instanceof MemberCluster) || isReadOnly || membership.member(memberId)?.clientUrls.length !== 0)
      return false;

    const isInitial = options.initialClusterState === "new" && options.wantsPromotion !== true && !this.#wasRestored;
    return isInitial || !hasData(member);
  }

  /** Resolves once an operator has enabled authentication. Rejects if the member stops first. */
  async #waitForAuth(): Promise<void> {
    const { auth, ports, options } = this.#member;
    for (let polls = 0; !auth.store.isEnabled; polls++) {
      if (polls % pollsPerWarning === 0)
        ports.log.error(
          "not serving clients: this member is to require authentication, but the others have started without it. " +
            'On one of them, add the user root and run "etcdctl auth enable". Or start this member without ' +
            "--initial-root-auth and --initial-root-password-file",
        );
      await waitMs(ports.clock, options.electionMs);
      await this.#catchUp();
    }
  }

  /** Resolves once the cluster is no longer new, or no peer is known to be setting up the root user. */
  async #waitForPeers(): Promise<void> {
    const { ports, options, membership, memberId } = this.#member;
    let isLogged = false;

    for (let surveys = 1; await this.#isNew(); surveys++) {
      await this.#surveyPeers();
      const awaited = membership.members.find(({ id }) => this.#responses.get(id) === true);
      const responding = membership.voters.filter(({ id }) => id === memberId || this.#responses.has(id));
      const hasMajority = 2 * responding.length > membership.voters.length;
      if (awaited === undefined && (hasMajority || surveys >= surveysMax)) return;

      if (awaited !== undefined && !isLogged) {
        ports.log.warn(
          "waiting for another member to enable authentication in this new cluster: give all members the same " +
            "--initial-root-auth and --initial-root-password-file",
          { member: awaited.name },
        );
        isLogged = true;
      }
      await waitMs(ports.clock, options.heartbeatMs);
    }
  }

  /**
   * Asks all peers whether they set up the root user, and waits for their responses for at most one election timeout.
   */
  async #surveyPeers(): Promise<void> {
    const member = this.#member;
    const peers = member.membership.others(member.memberId);
    const requests = peers.map(async ({ id }) => {
      const { state, value } = await member.reportOf(id, section);
      if (state !== "failed") this.#responses.set(id, value?.setsUpRoot === true);
    });

    await new Promise<void>((resolve) => {
      const timer = member.ports.clock.setTimer(member.options.electionMs, resolve);
      void Promise.all(requests).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /**
   * Resolves with whether the cluster is new. A cluster never becomes new again, so only `true` is confirmed with a
   * quorum.
   */
  async #isNew(): Promise<boolean> {
    const member = this.#member;
    if (isNewCluster(member)) await this.#catchUp();
    return isNewCluster(member);
  }

  /** Resolves once everything that is committed has been applied. Retries until the member stops, and then rejects. */
  async #catchUp(): Promise<void> {
    const member = this.#member;
    while (!member.lifetime.isOver) {
      if (member.leaderId !== 0n && (await catchUp(member)) === undefined) return;
      await waitMs(member.ports.clock, member.options.heartbeatMs / 4);
    }
    throw member.failure ?? new Error("the member stopped before it was published");
  }
}

/** Encodes the request of a step. Without `hash`, root gets no password. */
function requestOf(step: SetupStep, hash: string | undefined): Uint8Array {
  switch (step) {
    case "authRoleAdd":
      return etcdserverpb.AuthRoleAddRequest.encode({ name: rootName });
    case "authUserAdd":
      return etcdserverpb.AuthUserAddRequest.encode({
        name: rootName,
        password: "",
        hashedPassword: btoa(hash ?? ""),
        options: { noPassword: hash === undefined },
      });
    case "authUserGrantRole":
      return etcdserverpb.AuthUserGrantRoleRequest.encode({ user: rootName, role: rootName });
    case "authEnable":
      return emptyBytes;
  }
}
