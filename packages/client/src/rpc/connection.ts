/**
 * The connection to one member: opened when it is first needed, again when it was lost. Calls that a parting member still serves
 * end on the old connection.
 */
import { grpcCodes } from "@etcd-ts/proto";
import type { ByteStream } from "@etcd-ts/wire";
import type { ClientPorts, Target } from "../ports/index.ts";
import { EtcdError } from "./etcd-error.ts";
import { MemberLink } from "./member-link.ts";
import { authorityOf } from "./parse-endpoint.ts";

/** How connections are made and watched. */
export interface ConnectionSettings {
  /** How long connecting may take, the greeting of HTTP/2 included. */
  readonly connectTimeoutMs: number;
  /** Silence after which a member with calls under way is asked for a sign of life. */
  readonly keepaliveIntervalMs: number;
  /** How long that sign may take before the connection counts as lost. */
  readonly keepaliveTimeoutMs: number;
}

/** Collaborators and settings of a connection. */
export interface ConnectionParts {
  readonly ports: ClientPorts;
  readonly settings: ConnectionSettings;
  /** Called when the member stopped responding on a link. */
  readonly onUnresponsive: (link: MemberLink) => void;
}

/** The endpoint of one member, and the links to it. */
export class Connection {
  readonly target: Target;
  readonly #parts: ConnectionParts;
  #client: MemberLink | undefined;
  #opening: Promise<MemberLink> | undefined;
  /** The link that waits for the member's HTTP/2 settings. */
  #connecting: MemberLink | undefined;
  /** Links that take no new calls but may still have old ones. */
  #parting: MemberLink[] = [];
  #isClosed = false;

  constructor(target: Target, parts: ConnectionParts) {
    this.target = target;
    this.#parts = parts;
  }

  /** The open link, if there is one that takes calls. */
  get client(): MemberLink | undefined {
    return this.#client;
  }

  /** Resolves to the open connection, or opens it; rejects with an EtcdError when the member cannot be reached. */
  open(): Promise<MemberLink> {
    if (this.#client !== undefined) return Promise.resolve(this.#client);
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  /** Takes no new calls on the present connection, which seems to be stuck; those on it may still end well. */
  retire(): void {
    const client = this.#client;
    this.#client = undefined;
    for (const old of this.#parting) if (old.connection.streams.size === 0) old.close();
    this.#parting = this.#parting.filter((old) => !old.connection.isClosed);
    if (client !== undefined) this.#parting.push(client);
  }

  /** Drops the connection for good; its calls end with `unavailable`. */
  close(): void {
    this.#isClosed = true;
    this.#client?.close();
    this.#connecting?.close();
    for (const client of this.#parting) client.close();
    this.#parting = [];
  }

  async #connect(): Promise<MemberLink> {
    const { ports, settings } = this.#parts;
    const stream = await ports.transport.connect(this.target, settings.connectTimeoutMs).catch((cause: unknown) => {
      throw this.#unreachable(cause instanceof Error ? cause.message : String(cause), cause);
    });
    return this.#handshake(stream).finally(() => {
      this.#connecting = undefined;
    });
  }

  /** A frozen member accepts TCP connections, so a link counts as open only after the HTTP/2 handshake. */
  #handshake(stream: ByteStream): Promise<MemberLink> {
    const { ports, settings, onUnresponsive } = this.#parts;
    const { connectTimeoutMs, keepaliveIntervalMs, keepaliveTimeoutMs } = settings;
    return new Promise((resolve, reject) => {
      const link: MemberLink = new MemberLink(stream, {
        clock: ports.clock,
        authority: authorityOf(this.target),
        scheme: this.target.isSecure ? "https" : "http",
        limits: { keepaliveIntervalMs, keepaliveTimeoutMs, handshakeDeadlineMs: connectTimeoutMs },
        onConnected: () => {
          this.#client = link;
          resolve(link);
        },
        onUnresponsive: () => onUnresponsive(link),
        onUnusable: () => {
          this.#forget(link);
          reject(new EtcdError({ grpc: grpcCodes.unavailable, text: link.lostText }, { endpoint: this.target.url }));
        },
      });
      this.#connecting = link;
      if (this.#isClosed) link.close();
    });
  }

  #unreachable(reason: string, cause: unknown): EtcdError {
    const { url } = this.target;
    const text = `connection error: cannot reach ${url}: ${reason}`;
    return new EtcdError({ grpc: grpcCodes.unavailable, text }, { endpoint: url, cause });
  }

  #forget(client: MemberLink): void {
    if (this.#client === client) this.#client = undefined;
    this.#parting = this.#parting.filter((other) => !other.connection.isClosed);
    if (!client.connection.isClosed) this.#parting.push(client);
  }
}
