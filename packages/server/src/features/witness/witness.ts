/**
 * The witness as a feature of a member: sets and removes it, connects the Raft driver to its record, and reports its
 * state.
 */
import { EtcdError, etcdError, witnesspb } from "@etcd-ts/proto";
import { isFenced } from "@etcd-ts/raft";
import { within } from "../../lib/wait.ts";
import { catchUp, type Member, type Service, type WitnessLink } from "../../member/index.ts";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { formatId, type WitnessSetting } from "../../state/membership/index.ts";
import { FenceGuard } from "./fence-guard.ts";
import { trackForcedReplay } from "./forced-replay.ts";
import { HolderGuard } from "./holder-guard.ts";
import { probeStore } from "./probe-store.ts";
import { WitnessBootstrap } from "./witness-bootstrap.ts";
import { witnessExtension } from "./witness-extension.ts";
import { WitnessHandover } from "./witness-handover.ts";
import { declareWitnessMetrics } from "./witness-metrics.ts";
import { type OpenWitnessStore, placeOf, updateTimeoutMs, WitnessMonitor } from "./witness-monitor.ts";
import { responseOf, routeOf, senderOf, type WitnessRoute, witnessSections } from "./witness-peers.ts";
import { folderOf, witnessIdsIn } from "./witness-place.ts";
import { WitnessReadiness } from "./witness-readiness.ts";
import { WitnessRecord } from "./witness-record.ts";
import { WitnessRetirement } from "./witness-retirement.ts";
import { assessWitness } from "./witness-status.ts";

/**
 * Timeouts for checking the witness and for fetching a peer's report. Each is below the default timeout of `etcdctl`.
 */
const checkMsMax = 3_500;
const reportMsMax = 4_200;
const urlLengthMax = 2_048;
const [kind] = witnessExtension.kinds;

/** The function that opens a witness store, and the value of `--witness-url`. */
export interface WitnessOptions {
  readonly open: OpenWitnessStore;
  readonly url?: string | undefined;
}

/** The source of the state of the cluster's old witnesses. */
export interface OldWitnessStatus {
  /** Checks the old witnesses now, and resolves with each one's state on this member. */
  status(): Promise<witnesspb.OldWitness[]>;
}

interface SetOptions {
  /** Whether to set the witness only if the cluster has never had one. */
  readonly onlyFirst: boolean;
  /**
   * The ID of the witness that must still be in use. Members that are down then need not confirm again that they
   * support one.
   */
  readonly replacedId?: bigint;
}

const withoutStores: WitnessOptions = { open: () => Promise.reject(new Error("this member has no access to stores")) };

/**
 * The service that manages the witness of a member's cluster. While no witness is set, it only tries to set that of
 * `--witness-url`.
 */
export class Witness implements Service {
  readonly #member: Member;
  /** The link to Raft; undefined with a journal. */
  readonly #link: WitnessLink | undefined;
  readonly #open: OpenWitnessStore;
  readonly #oldWitnesses: OldWitnessStatus;
  #monitor: WitnessMonitor | undefined;
  readonly #bootstrap: WitnessBootstrap | undefined;
  readonly #handover: WitnessHandover;
  readonly #readiness: WitnessReadiness;
  readonly #holderGuard: HolderGuard | undefined;
  readonly #fenceGuard: FenceGuard;
  readonly #retirement: WitnessRetirement;
  readonly #isForcing: () => boolean;
  #isSetting = false;

  constructor(member: Member, oldWitnesses: OldWitnessStatus, { open, url }: WitnessOptions = withoutStores) {
    this.#member = member;
    this.#link = member.cluster.witness;
    this.#open = open;
    this.#oldWitnesses = oldWitnesses;
    this.#isForcing = trackForcedReplay(member);
    this.#handover = new WitnessHandover(member);
    this.#readiness = new WitnessReadiness(member);
    const renewed = member.options.terms?.recovery?.renewedWitness;
    const firstUrl = renewed?.url ?? url;
    if (firstUrl !== undefined)
      this.#bootstrap = new WitnessBootstrap(member, this.#newSetting(firstUrl), async (setting) => {
        await this.#set(setting, { onlyFirst: renewed === undefined });
      });
    this.#link?.connect(
      async ({ id }, step) => {
        const screened = (await this.#holderGuard?.screen(step)) ?? step;
        const monitor = this.#follow();
        if (monitor?.setting.id !== id) throw new Error("the witness is no longer in use");
        return await monitor.update(screened);
      },
      { timeoutMsMin: updateTimeoutMs },
    );
    this.#holderGuard = this.#link && new HolderGuard(member, { link: this.#link, monitor: () => this.#follow() });
    this.#fenceGuard = new FenceGuard(member, () => this.#follow());
    this.#retirement = new WitnessRetirement(member, {
      monitor: () => this.#follow(),
      replace: async (replacedId, next) => {
        await this.#set(next, { onlyFirst: false, replacedId });
      },
    });
    if (this.#link !== undefined)
      this.#link.admits = (message) => this.#fenceGuard.admits(message) && this.#holderGuard?.admits(message) !== false;

    member.report.provide(witnessSections.checked, () => this.checkedReport());
    member.report.provide(witnessSections.last, () => this.report());
    declareWitnessMetrics(member.ports.metrics, () => this.report());
  }

  tick(): void {
    this.#follow()?.tick();
    this.#bootstrap?.tick();
    this.#retirement.tick();
    this.#fenceGuard.tick();
    this.#holderGuard?.tick();
    this.#handover.tick();
  }

  async handOver(): Promise<void> {
    if (this.#link?.setting !== undefined) await this.#handover.depart();
  }

  /** Whether the cluster has a witness, or is about to set the one that `--witness-url` names. */
  get isInUse(): boolean {
    const link = this.#link;
    if (link === undefined || this.#member.isReadOnly) return false;
    return link.setting !== undefined || (this.#bootstrap !== undefined && !link.wasEverSet);
  }

  /** Resolves with the reason why `/readyz` must fail, or undefined: see `WitnessReadiness`. */
  async whyNotReady(): Promise<string | undefined> {
    return this.isInUse ? await this.#readiness.whyNotReady(this.#follow()) : undefined;
  }

  async close(): Promise<void> {
    this.#monitor?.close();
  }

  /** Returns this member's report on the witness, as of its last check. */
  report(): witnesspb.WitnessReport {
    const link = this.#link;
    const monitor = this.#monitor;
    if (link === undefined || monitor === undefined || monitor.setting.id !== link.setting?.id)
      return witnesspb.WitnessReport.create({ problem: this.#bootstrap?.problem ?? "" });

    const { role, epoch } = link;
    const { record } = monitor;
    const isHeld = record?.isHeld === true && record.epoch === epoch;
    const isStopped = epoch !== 0 && role === "none" && this.#member.leaderId === 0n;
    return {
      id: formatId(monitor.setting.id),
      isCounted: epoch !== 0,
      isDegraded: role === "holding" || (isHeld && role === "recovering"),
      isReleased: role === "released",
      isStopped,
      holder: isStopped && isHeld ? formatId(record.writer) : "",
      isUnconfirmed: monitor.isUnconfirmed,
      isFenced: record !== undefined && isFenced(record),
      problem: this.#holderGuard?.problem || monitor.problem,
    };
  }

  /** Checks the witness now, and resolves with this member's report. */
  async checkedReport(): Promise<witnesspb.WitnessReport> {
    const check = this.#follow()?.check() ?? Promise.resolve();
    const isDone = await within(
      this.#member.ports.clock,
      checkMsMax,
      check.then(() => true),
    );
    const report = this.report();
    return isDone ? report : { ...report, problem: report.problem || `no response within ${checkMsMax / 1000} s` };
  }

  servePeer(request: PeerRequest): Promise<PeerResponse> | undefined {
    const route = routeOf(request);
    return route === undefined ? undefined : this.#serve(route, request);
  }

  async #serve(route: WitnessRoute, request: PeerRequest): Promise<PeerResponse> {
    const monitor = this.#follow();
    const sender = senderOf(this.#member, request);
    if (monitor === undefined || sender === undefined) return responseOf("unable");
    if (route === "depart") return this.#handover.serve(sender, monitor);

    const checksum = await monitor.readToken(sender);
    return checksum === undefined ? responseOf("unable") : responseOf("ok", checksum);
  }

  /** Makes every voter check the witness, and resolves with the result. Needs no quorum. */
  async status(): Promise<witnesspb.WitnessStatusResponse> {
    const member = this.#member;
    const setting = this.#link?.setting;
    const voters = this.#link === undefined ? [] : member.membership.voters;
    const [reports, oldWitnesses] = await Promise.all([
      Promise.all(voters.map(async ({ id, name }) => ({ id, name, report: await this.#reportOf(id) }))),
      this.#oldWitnesses.status(),
    ]);

    if (setting === undefined) return { ...assessWitness("", reports), url: "", folder: "", oldWitnesses };
    const { state, problems } = assessWitness(formatId(setting.id), reports);
    const isIncapable = member.membership.members.some(({ id }) => {
      const release = member.network.releaseOf(id);
      return release !== undefined && release.extensions?.includes(kind) !== true;
    });
    const refusal = isIncapable ? member.refusalOfExtension(kind) : undefined;
    if (refusal !== undefined) problems.push(refusal.message);
    return { state, problems, url: setting.url, folder: folderOf(setting.id), oldWitnesses };
  }

  /**
   * Probes the store at `url`, creates a new witness record in it, and sets it as the cluster's witness. Resolves with
   * the former witness, if there was one. Rejects with an `EtcdError`.
   */
  async set(url: string): Promise<witnesspb.OldWitness | undefined> {
    if (this.#isSetting) throw refused("another request to set it is in progress");

    // The ID of a witness that is no longer in use counts as removed.
    const { membership } = this.#member;
    const outerId = witnessIdsIn(url).find((id) => id === membership.witness?.id || membership.isRemoved(id));
    if (outerId !== undefined)
      throw refused(
        `the URL is inside ${folderOf(outerId)}, the folder of the current or a former witness, ` +
          "so deleting that folder would destroy the new witness; use a URL outside it, such as its parent",
      );

    this.#isSetting = true;
    try {
      return await this.#set(this.#newSetting(url), { onlyFirst: false });
    } catch (error) {
      throw error instanceof EtcdError ? error : refused((error as Error).message);
    } finally {
      this.#isSetting = false;
    }
  }

  /** Stops using the witness, if there is one, and resolves with it. Rejects with an `EtcdError`. */
  async remove(): Promise<witnesspb.OldWitness | undefined> {
    const link = this.#linkForChange();
    const former = await this.#retirement.beforeChange();

    const failure = await link.remove();
    if (failure !== undefined) throw failure;
    return former;
  }

  /** Stops watching the old witness that has this folder. Rejects with an `EtcdError`. */
  async forget(folder: string): Promise<void> {
    const link = this.#linkForChange();
    const behind = await catchUp(this.#member);
    if (behind !== undefined) throw behind;

    const isMeant = ({ id }: WitnessSetting) => folderOf(id) === folder.replace(/\/$/, "");
    if (link.setting !== undefined && isMeant(link.setting))
      throw refused('it is still the current witness; run "etcdctl witness set" or "etcdctl witness remove" first');

    const witness = this.#member.membership.oldWitnesses.find(isMeant);
    if (witness === undefined) throw refused('no old witness has that folder; "etcdctl witness status" lists them');

    const failure = await link.changeOld({ type: "forget", id: witness.id });
    if (failure !== undefined) throw failure;
  }

  async #set(
    setting: WitnessSetting,
    { onlyFirst, replacedId }: SetOptions,
  ): Promise<witnesspb.OldWitness | undefined> {
    const member = this.#member;
    const link = this.#linkForChange();
    if (setting.url.length > urlLengthMax) throw refused(`the URL is longer than ${urlLengthMax} characters`);
    if (member.isReadOnly) throw refused("the cluster is a replica; set its witness after the promotion");
    const refusal = replacedId === undefined ? member.refusalOfExtension(kind) : undefined;
    if (refusal !== undefined) throw refusal;
    const store = await this.#open(setting.url);
    try {
      const place = placeOf(member, { store, witnessId: setting.id });
      await probeStore(place);
      await new WitnessRecord(place).create(new Uint8Array(0));
    } finally {
      store.close();
    }

    if (replacedId !== undefined && (this.#isSetting || link.setting?.id !== replacedId))
      throw refused("it is being changed");
    const isByOperator = !onlyFirst && replacedId === undefined;
    const former = isByOperator ? await this.#retirement.beforeChange() : undefined;

    const failure = await link.set(setting, { onlyFirst });
    if (failure !== undefined) throw failure;
    return former;
  }

  /**
   * Returns the `WitnessLink` through which a change is proposed. Throws unless a majority of the voters is connected,
   * because the change would otherwise just time out.
   */
  #linkForChange(): WitnessLink {
    const { membership, memberId, cluster } = this.#member;
    if (this.#link === undefined) throw refused("the cluster uses a PostgreSQL journal, which needs no quorum");
    const { voters } = membership;
    const connected = voters.filter(({ id }) => id === memberId || cluster.connectionOf(id).isConnected);
    if (connected.length > voters.length / 2) return this.#link;
    throw refused(
      `only ${connected.length} of ${voters.length} voters are connected, and it takes a majority; ` +
        "start the others, or remove them",
    );
  }

  /**
   * Returns the monitor for the current witness setting. If the setting has changed, first closes and replaces the old
   * monitor.
   */
  #follow(): WitnessMonitor | undefined {
    const link = this.#link;

    // A forced start has left the old witness behind. Consulting it during the replay could stop the member as an
    // outdated holder.
    const setting = this.#isForcing() ? undefined : link?.setting;
    if (setting?.id === this.#monitor?.setting.id) return this.#monitor;
    this.#monitor?.close();
    this.#monitor = link && setting && new WitnessMonitor(this.#member, { setting, link, open: this.#open });
    return this.#monitor;
  }

  async #reportOf(id: bigint): Promise<witnesspb.WitnessReport | undefined> {
    if (id === this.#member.memberId) return await this.checkedReport();

    const request = this.#member.reportOf(id, witnessSections.checked);
    return (await within(this.#member.ports.clock, reportMsMax, request))?.value;
  }

  #newSetting(url: string): WitnessSetting {
    return { id: this.#member.ports.random.uint64() | 1n, url };
  }
}

function refused(detail: string): EtcdError {
  return etcdError("witnessRefused", { detail });
}
