/**
 * Decides the cluster version on the leader. It is the lowest minor version of all members, and is raised once the last
 * old member is upgraded. During a downgrade it is lowered by one minor version, so that older members can join, and
 * stays there until all members run that version or the downgrade is cancelled. Members report their version at
 * `/version`.
 */
import { compareMinor } from "../../lib/compare-minor.ts";
import { type Clock, type Logger, type PeerNetwork, releaseHeader, type Timer } from "../../ports/index.ts";
import { formatId, type Membership } from "../../state/membership/index.ts";
import { versionsIn } from "../start/plan-start.ts";

const intervalMs = 5_000;
/** The interval between checks until the cluster version is first set. */
const firstIntervalMs = 500;
/** The initial cluster version if some member has not reported its version. */
const oldestClusterVersion = "3.0.0";

/** Dependencies of `VersionMonitor`: the membership, peer requests, and ways to propose version changes. */
export interface VersionMonitorParts {
  readonly memberId: bigint;
  readonly version: string;
  readonly membership: Pick<Membership, "members" | "clusterVersion" | "downgrade">;
  readonly network: Pick<PeerNetwork, "request">;
  readonly clock: Clock;
  readonly log: Logger;
  isLeader(): boolean;
  /** Proposes a new cluster version through Raft. */
  propose(version: string): Promise<void>;
  /** Proposes the end of the downgrade through Raft. */
  endDowngrade(): Promise<void>;
  /** Interval between checks of an in-progress downgrade. Default: 5 s; minimum: 500 ms. */
  readonly downgradeCheckMs?: number | undefined;
}

/** Raises the version of the cluster once all members run a newer release, and lowers it for a downgrade. */
export class VersionMonitor {
  readonly #parts: VersionMonitorParts;
  #timer: Timer | undefined;
  #stopped = false;
  #looking = false;
  #explained = false;

  constructor(parts: VersionMonitorParts) {
    this.#parts = parts;
  }

  /**
   * Checks the versions now and then periodically; only the leader acts on them. Call it again when this member becomes
   * the leader.
   */
  look(): void {
    this.#timer?.cancel();
    if (!this.#looking && !this.#stopped) void this.#round();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  async #round(): Promise<void> {
    const { isLeader, membership, downgradeCheckMs = intervalMs } = this.#parts;
    this.#looking = true;
    this.#explainDowngrade();
    if (isLeader()) await this.#decide();
    this.#looking = false;
    if (this.#stopped) return;

    const usualMs = membership.downgrade.enabled ? Math.max(downgradeCheckMs, firstIntervalMs) : intervalMs;
    const pauseMs = membership.clusterVersion === undefined ? firstIntervalMs : usualMs;
    this.#timer = this.#parts.clock.setTimer(pauseMs, () => void this.#round());
  }

  async #decide(): Promise<void> {
    const { membership, log, propose, isLeader, endDowngrade } = this.#parts;
    const current = membership.clusterVersion;
    const versions = await this.#versionsOfAll();
    if (!isLeader()) return;

    const { enabled, targetVersion } = membership.downgrade;
    if (enabled && versions?.every((version) => compareMinor(version, targetVersion) === 0) === true) {
      log.info("the cluster has been downgraded", { "cluster-version": targetVersion });
      return endDowngrade();
    }

    const next = enabled && current !== undefined ? this.#lowered(current, versions) : raised(current, versions);
    if (next === undefined) return;

    log.info(current === undefined ? "setting up initial cluster version" : "updating cluster version", {
      from: current ?? "not_decided",
      to: next,
    });

    await propose(next);
  }

  /**
   * Returns the downgrade's target version once every member supports it, or undefined to leave the cluster version
   * unchanged.
   */
  #lowered(current: string, versions: readonly string[] | undefined): string | undefined {
    const { membership, log } = this.#parts;
    const { targetVersion: target } = membership.downgrade;
    if (versions === undefined || compareMinor(target, current) === 0) return undefined;

    const lowest = lowestOf(versions);
    if (minorBefore(current) === target && minorBefore(lowest) === target) return target;

    const fields = { "downgrade-target": target, "cluster-version": current, "minimal-server-version": lowest };
    log.error("Cannot downgrade from cluster-version to downgrade-target", fields);
    return undefined;
  }

  /** Logs once, when the cluster is ready to downgrade, that this member's data must be exported first. */
  #explainDowngrade(): void {
    const { membership, log, version } = this.#parts;
    const { enabled, targetVersion } = membership.downgrade;
    const isReady = enabled && membership.clusterVersion === targetVersion;
    if (isReady && !this.#explained)
      log.warn(
        "the cluster is ready to downgrade: stop this member, run etcdutl export, " +
          "and start the older etcd on its directory",
        {
          "target-version": targetVersion,
          "server-version": version,
        },
      );

    this.#explained = isReady;
  }

  /** Returns each member's version as a cluster version, or undefined if any member did not report one. */
  async #versionsOfAll(): Promise<readonly string[] | undefined> {
    const { membership, memberId, version } = this.#parts;
    const others = membership.members.filter(({ id }) => id !== memberId);
    const releases = await Promise.all(others.map(({ id }) => this.#versionOf(id)));
    const known = releases.filter((release) => release !== undefined);
    return known.length < releases.length ? undefined : [version, ...known].map(clusterVersionOf);
  }

  async #versionOf(id: bigint): Promise<string | undefined> {
    const { network, log } = this.#parts;
    try {
      const response = await network.request(id, { method: "GET", path: "/version", body: new Uint8Array(0) });
      return response.headers[releaseHeader] ?? versionsIn(response.body)?.server;
    } catch (error) {
      log.debug("failed to get a member's version", { "remote-member-id": formatId(id), error: String(error) });
      return undefined;
    }
  }
}

/** Returns the cluster version for a release: `3.7.0` for `3.7.1`. */
export function clusterVersionOf(release: string): string {
  const [major, minor] = release.split(".");
  return `${major}.${minor}.0`;
}

/** Returns the minor release before a cluster version, `3.6.0` for `3.7.0`. */
export function minorBefore(clusterVersion: string): string {
  const [major, minor] = clusterVersion.split(".");
  return `${major}.${Number(minor) - 1}.0`;
}

/** Returns the version to raise the cluster to, or undefined to leave it unchanged. */
function raised(current: string | undefined, versions: readonly string[] | undefined): string | undefined {
  if (versions === undefined) return current === undefined ? oldestClusterVersion : undefined;
  const lowest = lowestOf(versions);
  return current === undefined || compareMinor(lowest, current) > 0 ? lowest : undefined;
}

function lowestOf(versions: readonly string[]): string {
  return versions.reduce((lowest, version) => (compareMinor(version, lowest) < 0 ? version : lowest));
}
