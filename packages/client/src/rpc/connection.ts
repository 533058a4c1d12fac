/**
 * The connection to one member, opened on first use and reopened after it is lost. While a member shuts down
 * gracefully, in-flight calls finish on the old HTTP/2 connection.
 */
import { grpcCodes } from "@etcd-ts/proto";
import type { ByteStream } from "@etcd-ts/wire";
import type { ClientPorts, Target } from "../ports/index.ts";
import { EtcdError } from "./etcd-error.ts";
import type { MonitorPool } from "./link-monitor.ts";
import { MemberLink } from "./member-link.ts";
import { authorityOf } from "./parse-endpoint.ts";

const missingAlpnHint = " (the server did not select h2 by ALPN: check that this port serves HTTP/2)";

/** Timeouts for connecting and for keepalive pings. */
export interface ConnectionSettings {
  /** Timeout for connecting, and for the HTTP/2 handshake. */
  readonly connectTimeoutMs: number;
  /** Idle time after which a connection with in-flight calls is pinged. */
  readonly keepaliveIntervalMs: number;
  /** Timeout of a ping, after which the connection is considered lost. */
  readonly keepaliveTimeoutMs: number;
  readonly keepaliveWithoutCalls?: boolean;
}

/** Dependencies and settings of a connection. */
export interface ConnectionParts {
  readonly ports: ClientPorts;
  readonly settings: ConnectionSettings;
  readonly pool: MonitorPool;
  /** Called when the current link stops taking calls. */
  readonly onLost: () => void;
}

/** One member's endpoint and the HTTP/2 connections (links) to it. */
export class Connection {
  readonly target: Target;
  readonly #parts: ConnectionParts;
  #client: MemberLink | undefined;
  #opening: Promise<MemberLink> | undefined;
  /** The link whose handshake is in progress: it is waiting for the member's HTTP/2 SETTINGS frame. */
  #connecting: MemberLink | undefined;
  /** Draining links: they accept no new calls but may have calls in flight. */
  #draining: MemberLink[] = [];
  #isClosed = false;

  constructor(target: Target, parts: ConnectionParts) {
    this.target = target;
    this.#parts = parts;
  }

  /** The open MemberLink that accepts new calls, if there is one. */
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

  /** Stops sending new calls on the current link, which appears to be stuck. Its in-flight calls may still succeed. */
  retire(): void {
    const client = this.#client;
    this.#client = undefined;
    for (const old of this.#draining) if (old.connection.streams.size === 0) old.close();
    this.#draining = this.#draining.filter((old) => !old.connection.isClosed);
    if (client === undefined) return;
    this.#draining.push(client);
    this.#parts.onLost();
  }

  /** Closes the current MemberLink once its in-flight calls have ended. A later call opens a new link. */
  drain(): void {
    this.#client?.closeWhenIdle();
    this.retire();
  }

  /** Closes the connection permanently. In-flight calls fail with `unavailable`. */
  close(): void {
    this.#isClosed = true;
    this.#client?.close();
    this.#connecting?.close();
    for (const client of this.#draining) client.close();
    this.#draining = [];
  }

  async #connect(): Promise<MemberLink> {
    const { transport } = this.#parts.ports;
    const { connectTimeoutMs } = this.#parts.settings;
    const handshake = (stream: ByteStream) => this.#handshake(stream);

    // A transport that throws is misconfigured. Unlike a rejection, that is not worth a retry.
    const opening =
      transport.reach?.(this.target, connectTimeoutMs, handshake) ??
      transport.connect(this.target, connectTimeoutMs).then(handshake);
    try {
      return await opening;
    } catch (cause) {
      if (cause instanceof EtcdError) throw cause;
      throw this.#unreachable(cause instanceof Error ? cause.message : String(cause), cause);
    } finally {
      this.#connecting = undefined;
    }
  }

  /**
   * Creates a link, and resolves after its HTTP/2 handshake. A TCP connection is not enough, because a frozen member
   * accepts those.
   */
  #handshake(stream: ByteStream): Promise<MemberLink> {
    const { ports, settings, pool } = this.#parts;
    const { connectTimeoutMs, keepaliveIntervalMs, keepaliveTimeoutMs } = settings;
    return new Promise((resolve, reject) => {
      const link: MemberLink = new MemberLink(stream, {
        clock: ports.clock,
        authority: authorityOf(this.target),
        scheme: this.target.isSecure ? "https" : "http",
        // A member without a leader refuses the calls of this user agent, which retries them elsewhere.
        ...(pool.others().length > 0 && { userAgent: "etcd-ts-client" }),
        limits: {
          keepaliveIntervalMs,
          keepaliveTimeoutMs,
          handshakeDeadlineMs: connectTimeoutMs,
          allowsPingWithoutStream: settings.keepaliveWithoutCalls ?? false,
        },
        onConnected: () => {
          this.#client = link;
          resolve(link);
        },
        pool,
        onUnusable: () => {
          this.#forget(link);
          const text = `${link.lostText}${stream.alpnProtocol === false ? missingAlpnHint : ""}`;
          reject(new EtcdError({ grpc: grpcCodes.unavailable, text }, { endpoint: this.target.url }));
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
    if (this.#client === client) {
      this.#client = undefined;
      this.#parts.onLost();
    }
    this.#draining = this.#draining.filter((other) => !other.connection.isClosed);
    if (!client.connection.isClosed) this.#draining.push(client);
  }
}
