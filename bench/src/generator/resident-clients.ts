/** Simulates the clients that a real cluster always has: watchers, and the holder of a lease. */
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  services,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "@etcd-ts/proto";
import { callUnary, type LoadClient } from "./load-client.ts";
import { watchPath } from "./requests.ts";
import { connectWire, type WireOptions } from "./wire-client.ts";

/**
 * The TTL of the lease that `addResidents` holds. It is longer than any benchmark, so that a saturated server cannot
 * lose the lease.
 */
const residentTtlSeconds = 24 * 3600;

/** A watch that counts its events. It lasts as long as its connection. */
export interface Watcher {
  events: number;
}

/** A lease that is kept alive until `stop` is called. */
export interface HeldLease {
  readonly id: bigint;
  /** Stops renewing. Throws if the lease expired or its keep-alive stream has already ended. */
  stop(): void;
}

/** Watches all keys with a prefix, whose last character must be ASCII. Resolves when the watch is created. */
export function watchPrefix(client: LoadClient, prefix: string): Promise<Watcher> {
  const key = Buffer.from(prefix);
  const rangeEnd = key.map((byte, at) => (at === key.length - 1 ? byte + 1 : byte));
  const createRequest = WatchCreateRequest.create({ key, rangeEnd });

  return new Promise((resolve, reject) => {
    const watcher = { events: 0 };
    const stream = client.bidi(watchPath, {
      onMessage: (message) => {
        watcher.events += WatchResponse.decode(message).events.length;
        resolve(watcher);
      },
      onEnd: (reason) => reject(new Error(`the watch of ${prefix} ended: ${reason}`)),
    });
    stream.send(WatchRequest.encode(WatchRequest.create({ createRequest })));
  });
}

/** Grants a lease, and renews it three times per TTL, as Go's client does. */
export async function holdLease(client: LoadClient, ttlSeconds: number): Promise<HeldLease> {
  const id = await callUnary(client, {
    path: services.Lease.LeaseGrant.path,
    request: LeaseGrantRequest.encode(LeaseGrantRequest.create({ ttl: ttlSeconds })),
    read: (response) => LeaseGrantResponse.decode(response).id,
  });

  let failure: string | undefined;
  const stream = client.bidi(services.Lease.LeaseKeepAlive.path, {
    onMessage: (message) => {
      if (LeaseKeepAliveResponse.decode(message).ttl <= 0) failure ??= "it expired";
    },
    onEnd: (reason) => {
      failure ??= reason;
    },
  });
  const renewal = LeaseKeepAliveRequest.encode(LeaseKeepAliveRequest.create({ id }));
  const timer = setInterval(() => stream.send(renewal), (1000 * ttlSeconds) / 3).unref();

  return {
    id,
    stop: () => {
      clearInterval(timer);
      if (failure !== undefined) throw new Error(`the lease was lost: ${failure}`);
    },
  };
}

/**
 * Adds background clients: an idle watch on each member, and one lease that is kept alive. They last until the members
 * stop.
 */
export async function addResidents(endpoints: readonly string[], options: WireOptions = {}): Promise<void> {
  const clients = await Promise.all(endpoints.map((endpoint) => connectWire(endpoint, options)));
  await Promise.all(clients.map((client) => watchPrefix(client, "resident/")));
  await holdLease(clients[0]!, residentTtlSeconds);
}
