/**
 * The members a client knows, one of which it prefers: the one that last was of use. Calls go there until it fails them; then the
 * next is tried, and another one at the same time when that takes long.
 */
import type { ClientPorts, Target } from "../ports/index.ts";
import { Connection, type ConnectionSettings } from "./connection.ts";
import { EtcdError } from "./etcd-error.ts";
import type { MemberLink } from "./member-link.ts";

/** After this long without an answer the next member is tried as well. */
const staggerMs = 300;

/** Connections to some members of one cluster. */
export class ConnectionPool {
  readonly #ports: ClientPorts;
  readonly #settings: ConnectionSettings;
  /** Never empty; the preferred one first. */
  #connections: readonly Connection[] = [];
  /** Endpoints that single calls asked for. */
  readonly #others = new Map<string, Connection>();
  #finding: Promise<Connection> | undefined;
  #isClosed = false;
  /** Why a member was last of no use; undefined once a call has had its answer. Explains calls whose time ran out before they were made. */
  lastError: EtcdError | undefined;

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

  /** Endpoints of the members known, the preferred one first. */
  get urls(): string[] {
    return this.#connections.map(({ target }) => target.url);
  }

  /** The preferred member, if its connection is open. */
  get preferred(): Connection | undefined {
    const first = this.#connections[0];
    return first?.client === undefined ? undefined : first;
  }

  /** Replaces the members known. Connections to those that stay go on; the others are dropped once their calls have ended. */
  retarget(targets: readonly Target[]): void {
    const known = new Map(this.#connections.map((connection) => [connection.target.url, connection]));
    this.#connections = targets.map((target) => known.get(target.url) ?? this.#connection(target));
    for (const { url } of targets) known.delete(url);
    for (const connection of known.values()) connection.close();
  }

  /** Returns the connection to an endpoint, which need not be among the members known. */
  at(target: Target): Connection {
    const known = this.#connections.find((connection) => connection.target.url === target.url);
    const found = known ?? this.#others.get(target.url) ?? this.#connection(target);
    if (known === undefined) this.#others.set(target.url, found);
    return found;
  }

  /** Resolves to a member that can be reached, which is preferred from then on; rejects with the last error when none can. */
  find(): Promise<Connection> {
    this.#finding ??= this.#race().finally(() => {
      this.#finding = undefined;
    });
    return this.#finding;
  }

  /** Notes that a member was of no use: the next one is preferred from now on. */
  avoid(connection: Connection): void {
    if (this.#connections[0] === connection) this.#rotate(1);
  }

  /** Drops all connections, with the calls on them. */
  close(): void {
    this.#isClosed = true;
    for (const connection of [...this.#connections, ...this.#others.values()]) connection.close();
  }

  #connection(target: Target): Connection {
    const onUnresponsive = (link: MemberLink): void => this.#failOver(connection, link);
    const connection = new Connection(target, { ports: this.#ports, settings: this.#settings, onUnresponsive });
    return connection;
  }

  /** Calls move only once another link works: if every member is slow, waiting is the best they can do. */
  #failOver(connection: Connection, link: MemberLink): void {
    if (connection.client === link) {
      connection.retire();
      this.avoid(connection);
    }
    this.find().then(
      () => link.failOver(),
      () => {},
    );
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

  #prefer(connection: Connection): void {
    const index = this.#connections.indexOf(connection);
    if (index > 0) this.#rotate(index);
  }
}
