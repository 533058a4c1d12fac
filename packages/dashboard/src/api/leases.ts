/** The dashboard's client for leases, which give their attached keys a TTL. */
import type { ByteString } from "../lib/byte-string.ts";
import type { Connection } from "./connection.ts";
import { decimalId, hexId } from "./key-values.ts";

/** A lease that has not expired or been revoked. */
export interface Lease {
  /** The lease ID in hexadecimal, as etcdctl shows it. */
  readonly id: string;
  readonly secondsLeft: number;
  readonly secondsGranted: number;
  readonly keys: readonly ByteString[];
}

/** Grants, lists and revokes leases. */
export class Leases {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Grants a lease and returns its ID. */
  async grant(seconds: number): Promise<string> {
    const { ID } = await this.#connection.ask<{ ID: string }>("api/v3/lease/grant", { body: { TTL: seconds } });
    return hexId(ID);
  }

  /** Revokes a lease, which deletes its keys. */
  async revoke(id: string): Promise<void> {
    await this.#connection.ask("api/v3/lease/revoke", { body: { ID: decimalId(id) } });
  }

  /** Returns the IDs of the leases that the user may see. They are sorted by expiry if this member is the leader. */
  list(signal?: AbortSignal): Promise<string[]> {
    return this.#connection.ask("api/leases", { signal });
  }

  /**
   * Returns the TTL that a lease was granted with, or 0 if it has expired. It needs no permission for the lease's keys.
   */
  async grantedSeconds(id: bigint): Promise<number> {
    return Number((await this.#timeToLive({ ID: String(id) })).grantedTTL ?? 0);
  }

  /** Returns a lease with its keys; undefined if it has expired or was revoked. */
  async find(id: string, signal?: AbortSignal): Promise<Lease | undefined> {
    const body = { ID: decimalId(id), keys: true };
    const { TTL = "0", grantedTTL = "0", keys = [] } = await this.#timeToLive(body, signal);
    if (Number(TTL) < 0) return undefined;
    return { id, secondsLeft: Number(TTL), secondsGranted: Number(grantedTTL), keys: keys.map(atob) };
  }

  /** Returns a lease's remaining whole seconds, or -1 if it has ended. Unlike `find`, it reads none of its keys. */
  async secondsLeft(id: string): Promise<number> {
    return Number((await this.#timeToLive({ ID: decimalId(id) })).TTL ?? 0);
  }

  #timeToLive(body: object, signal?: AbortSignal): Promise<{ TTL?: string; grantedTTL?: string; keys?: string[] }> {
    return this.#connection.ask("api/v3/lease/timetolive", { body, signal });
  }
}
