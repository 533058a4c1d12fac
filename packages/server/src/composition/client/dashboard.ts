/** The dashboard put together: what it notes while the server runs, its pages for browsers, and those for the other members' dashboards. */
import { BuiltPage, processLoad } from "../../adapters/index.ts";
import {
  answerPeer,
  ChangeStreams,
  ClusterWatch,
  createDashboardPages,
  DashboardApi,
  type DashboardPages,
  FigureHistory,
  ReportCollector,
  RequestGuard,
  SlowRequests,
} from "../../api/dashboard/index.ts";
import type { Member } from "../../member/index.ts";
import type { Clock, HttpRequest, HttpResponse, HttpRoute, MetricsReader, PeerClient } from "../../ports/index.ts";

/** The member, what counts it, and the way to the others. */
export interface DashboardParts {
  readonly member: Member;
  readonly clock: Clock;
  readonly metrics: MetricsReader;
  readonly peers: PeerClient;
  readonly isReadOnly: boolean;
  /** Returns the warnings about APIs that are open without a login. */
  warnings(): readonly string[];
  /** Connections of clients that are open now. */
  clientCount(): number;
}

/** The APIs that the page uses besides its own. */
export interface DashboardApis {
  /** The JSON gateway, through which callers are judged. */
  readonly gateway: HttpRoute;
  /** Those that the page may ask, by name: `v3`, `v2`. */
  readonly offered: Readonly<Record<string, HttpRoute | undefined>>;
}

/** Notes figures and events from `start` to `stop`. */
export class Dashboard {
  /** Takes requests that were slow. */
  readonly slow: SlowRequests;
  readonly #parts: DashboardParts;
  readonly #reports: ReportCollector;
  readonly #watch: ClusterWatch;
  readonly #history: FigureHistory;
  readonly #changes: ChangeStreams;

  constructor(parts: DashboardParts) {
    const { member, clock, metrics, peers, clientCount } = parts;
    this.#parts = parts;
    this.slow = new SlowRequests(clock);
    this.#changes = new ChangeStreams({ hub: member.watchHub, clock });
    member.auth.store.onEnabled(() => this.#changes.endOpen());
    this.#reports = new ReportCollector({ client: peers, clock });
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

  /** Returns the handler of everything below the dashboard's address. */
  pages({ gateway, offered }: DashboardApis): DashboardPages {
    const { member } = this.#parts;
    const guard = new RequestGuard({ gateway, isAuthEnabled: () => member.auth.store.isEnabled });
    const noted = {
      history: this.#history,
      watch: this.#watch,
      reports: this.#reports,
      slow: this.slow,
      changes: this.#changes,
    };
    const api = new DashboardApi({ ...this.#parts, ...noted, guard });
    return createDashboardPages({ files: new BuiltPage(), api, others: offered });
  }

  /** Answers the dashboards of other members; undefined for everything else on the peer port. */
  answerPeer(request: HttpRequest): HttpResponse | undefined {
    return answerPeer({ member: this.#parts.member, history: this.#history }, request);
  }
}
