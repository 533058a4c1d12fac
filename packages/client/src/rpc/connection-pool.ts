/**
 * The connections to a cluster's members. Calls go to one preferred member until it fails. Then the others are tried in
 * order, with staggered parallel attempts if connecting is slow.
 */
import type { ClientPorts, Target } from "../ports/index.ts";
import { Connection, type ConnectionSettings } from "./connection.ts";
import { EtcdError } from "./etcd-error.ts";
import type { HistoryPoint } from "./history-point.ts";
import type { MonitorPool, ProbeRoute } from "./link-monitor.ts";
import { RetryBudget } from "./retry-budget.ts";

/** Delay after which the next member is tried in parallel with a pending connection attempt. */
const staggerMs = 300;

/** The connections to the configured members of one cluster. */
export class ConnectionPool {
  readonly #ports: ClientPorts;
  readonly #settings: ConnectionSettings;
  /** The connections to the configured endpoints, with the preferred one first. Never empty. */
  #connections: readonly Connection[] = [];
  /**
   * Connections to endpoints that are not in the current list: former endpoints, and those that calls named in their
   * `endpoint` option.
   */
  readonly #others = new Map<string, Connection>();
  #finding: Promise<Connection> | undefined;
  #isClosed = false;
  /** The calls that closing clients have sent with `Caller.callLast`. They must end before the connections close. */
  readonly lastCalls = new Set<Promise<void>>();
  /**
   * The last retryable error, cleared when a call succeeds. It is the `cause` for calls that time out before they are
   * sent.
   */
  lastError: EtcdError | undefined;
  /**
   * The cluster id and revision of the latest response. A lagging member may have sent it, so the revision can
   * decrease.
   */
  lastSeen: HistoryPoint = { clusterId: 0n, revision: 0 };
  /**
   * Number of HTTP/2 connections (`MemberLink`s) that were lost so far. After any such loss, the cluster may have been
   * restored from a backup.
   */
  lossCount = 0;
  readonly budget = new RetryBudget();

  constructor(targets: readonly Target[], { ports, settings }: { ports: ClientPorts; settings: ConnectionSettings }) {
    this.#ports = ports;
    this.#settings = settings;
    this.retarget(targets);
    this.#rotate(Math.floor(ports.random() * targets.length));
  }

  /** Number of members that calls may go to. */
  get size(): number {
    return this.#connections.length;
  }

  /** The endpoints of the pool, with the preferred one first. */
  get urls(): string[] {
    return this.#connections.map(({ target }) => target.url);
  }

  /** The connection to the preferred member, or undefined if it is not open. */
  get preferred(): Connection | undefined {
    const first = this.#connections[0];
    return first?.client === undefined ? undefined : first;
  }

  /**
   * Replaces the endpoints. Connections to endpoints that remain are kept; the others close after their calls in
   * flight.
   */
  retarget(targets: readonly Target[]): void {
    const before = this.#connections;
    this.#connections = targets.map((target) => this.at(target));
    for (const { url } of targets) this.#others.delete(url);
    for (const connection of before.filter((one) => !this.#connections.includes(one))) {
      this.#others.set(connection.target.url, connection);
      connection.drain();
    }
  }

  /** Returns the connection to an endpoint, which need not be one of the pool's endpoints. */
  at(target: Target): Connection {
    const known = this.#connections.find((connection) => connection.target.url === target.url);
    const found = known ?? this.#others.get(target.url) ?? this.#connection(target);
    if (known === undefined) this.#others.set(target.url, found);
    return found;
  }

  /**
   * Resolves to a connection to a reachable member, and makes that member the preferred one. Rejects with the last
   * error if no member is reachable.
   */
  find(): Promise<Connection> {
    this.#finding ??= this.#race().finally(() => {
      this.#finding = undefined;
    });
    return this.#finding;
  }

  /** Reports that a member failed. If it was the preferred one, the next member becomes preferred. */
  avoid(connection: Connection): void {
    if (this.#connections[0] === connection) this.#rotate(1);
  }

  /** Records the header of a response in `lastSeen`, if it has one with a revision. */
  observe(response: unknown): void {
    const { header } = response as { readonly header?: HistoryPoint };
    if (header !== undefined && header.revision > 0) this.lastSeen = header;
  }

  /** Closes all connections, which fails their in-flight calls. */
  close(): void {
    this.#isClosed = true;
    for (const connection of [...this.#connections, ...this.#others.values()]) connection.close();
  }

  #connection(target: Target): Connection {
    const pool: MonitorPool = {
      others: () => this.#connections.filter((other) => other !== connection),
      bypass: () => new Connection(target, { ...parts, onLost: () => {} }),
      leave: (link, better) => {
        if (connection.client === link) connection.drain();
        this.#prefer(better);
      },
    };
    const parts = { ports: this.#ports, settings: this.#settings, pool };
    const connection = new Connection(target, { ...parts, onLost: () => void this.lossCount++ });
    return connection;
  }

  #prefer(route: ProbeRoute | undefined): void {
    const index = this.#connections.indexOf(route as Connection);
    if (index > 0) this.#rotate(index);
  }

  #rotate(count: number): void {
    this.#connections = [...this.#connections.slice(count), ...this.#connections.slice(0, count)];
  }

  #race(): Promise<Connection> {
    const candidates = [...this.#connections];
    return new Promise((resolve, reject) => {
      let pendingCount = 0;
      let isFound = false;
      let timer: { cancel(): void } | undefined;

      const lose = (error: unknown): void => {
        pendingCount--;
        if (isFound) return;
        if (candidates.length > 0) tryNext();
        else if (pendingCount === 0) reject(error);
      };

      const tryNext = (): void => {
        timer?.cancel();
        const candidate = candidates.shift();
        if (candidate === undefined || isFound) return;
        if (this.#isClosed) return reject(new EtcdError({ grpc: 14, text: "the client is closed" }));

        pendingCount++;
        candidate.open().then(() => {
          if (isFound) return;
          isFound = true;
          timer?.cancel();
          this.#prefer(candidate);
          resolve(candidate);
        }, lose);
        timer = this.#ports.clock.setTimer(staggerMs, tryNext);
      };

      if (candidates.length === 0) reject(new EtcdError({ grpc: 14, text: "there is no address available" }));
      else tryNext();
    });
  }
}
