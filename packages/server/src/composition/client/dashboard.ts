/**
 * Assembles the dashboard: metric and event recording, routes for browsers, and routes for other members' dashboards.
 */
import { encodeText } from "@etcd-ts/proto";
import type { HandledCall } from "@etcd-ts/wire";
import { installedPage, processLoad } from "../../adapters/index.ts";
import {
  ChangeStreams,
  ClusterWatch,
  createDashboardPages,
  DashboardApi,
  type DashboardPages,
  type DashboardPeers,
  dashboardSection,
  FigureHistory,
  LeaseOwners,
  ReportCollector,
  RequestGuard,
  type RequestGuardParts,
  reportOf,
  SlowRequests,
  servePeer,
} from "../../api/dashboard/index.ts";
import type { FullMember } from "../../features/index.ts";
import type { Clock, HttpRequest, HttpResponse, HttpRoute, MetricsReader, PeerClient } from "../../ports/index.ts";

/** The member, its metrics, and the other dependencies of a `Dashboard`. */
export interface DashboardParts {
  readonly member: FullMember;
  readonly clock: Clock;
  readonly metrics: MetricsReader;
  readonly peers: PeerClient;
  readonly isReadOnly: boolean;
  /** The name that the operator has given the cluster. */
  readonly title?: string | undefined;
  /** Returns the warnings about APIs that are open without a login. */
  warnings(): readonly string[];
  /** Returns why the audit log makes the member refuse requests, if it does. */
  readonly auditFailure?: (() => string | undefined) | undefined;
  /** Returns the authenticated user of a call, or an empty string. */
  readonly userOf: (call: HandledCall) => string;
  /** Returns the number of open client connections. */
  clientCount(): number;
}

/** The APIs that the dashboard uses in addition to its own. */
export interface DashboardApis extends Pick<RequestGuardParts, "gateway" | "mayRead" | "loginOf"> {
  /** The APIs exposed to the dashboard page, by name: `v3`, `v2`. */
  readonly offered: Readonly<Record<string, HttpRoute | undefined>>;
}

/** Serves the dashboard, and records metrics and events from `start` to `stop`. */
export class Dashboard {
  /** Collects the slowest recent requests. */
  readonly slow: SlowRequests;
  readonly #parts: DashboardParts;
  readonly #peers: DashboardPeers;
  readonly #reports: ReportCollector;
  readonly #owners: LeaseOwners;
  readonly #watch: ClusterWatch;
  readonly #history: FigureHistory;
  readonly #changes: ChangeStreams;

  constructor(parts: DashboardParts) {
    const { member, clock, metrics, peers, clientCount } = parts;
    this.#parts = parts;
    this.slow = new SlowRequests(clock, parts.userOf);
    this.#owners = new LeaseOwners(member, clock);
    member.admission.addObserver(this.#owners.observe);
    this.#changes = new ChangeStreams({ hub: member.watchHub, clock }, member.auth.openReads);
    this.#peers = this.#connect(peers);
    this.#reports = new ReportCollector({ client: this.#peers, clock, clusterId: member.clusterId });
    member.report.provide(dashboardSection, () => reportOf(member, parts.auditFailure?.()));
    this.#watch = new ClusterWatch({ member, clock, isSilent: (id) => this.#reports.isSilent(id) });
    const levels = () => ({ ...processLoad(), leases: member.lessor.size, clients: clientCount() });
    const onSecond = () => {
      this.#watch.look();
      this.slow.turn();
    };
    this.#history = new FigureHistory({ metrics, levels }, { clock, onSecond });
  }

  start(): void {
    this.#history.start();
  }

  stop(): void {
    this.#history.stop();
    this.#changes.endAll();
  }

  /** Returns the handler for all paths under the dashboard's mount point. */
  pages({ offered, ...callers }: DashboardApis): DashboardPages {
    const { member } = this.#parts;
    const guard = new RequestGuard({ ...callers, auth: member.auth });
    const noted = {
      history: this.#history,
      watch: this.#watch,
      reports: this.#reports,
      slow: this.slow,
      owners: this.#owners,
      changes: this.#changes,
    };
    const api = new DashboardApi({ ...this.#parts, ...noted, peers: this.#peers, guard });
    return createDashboardPages({ files: installedPage, api, others: offered });
  }

  /** Handles a request from another member's dashboard. Returns undefined for any other peer request. */
  servePeer(request: Pick<HttpRequest, "path" | "method">): HttpResponse | undefined {
    return servePeer({ ...this.#parts, slow: this.slow, owners: this.#owners, history: this.#history }, request);
  }

  /**
   * Returns the transport to other members' dashboards. It uses their peer ports, unless the cluster has a `relay` for
   * such requests. In that case this method also starts to serve the requests that arrive through the relay.
   */
  #connect(peers: PeerClient): DashboardPeers {
    const { relay } = this.#parts.member.cluster;
    if (relay === undefined) return { addressesOf: ({ peerUrls }) => peerUrls, ask: peers.ask.bind(peers) };
    relay.serve((request) => {
      const response = this.servePeer(request);
      return typeof response?.body === "string" ? { ...response, body: encodeText(response.body) } : undefined;
    });
    return { addressesOf: ({ id }) => [String(id)], ask: (id, request) => relay.request(BigInt(id), request) };
  }
}
