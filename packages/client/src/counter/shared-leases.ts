/** Leases that are never renewed, and that many keys with about the same lifetime share. */
import { services } from "@etcd-ts/proto";
import type { Caller } from "../rpc/index.ts";

/** Bounds the work of a revocation, and of a server that checks the permissions of all keys of a lease. */
const keysMax = 256;

/** The lifetime of a key. */
export interface Lifetime {
  /** Keys with the same group may share a lease. */
  readonly group: string;
  readonly ttlSeconds: number;
  /** How long after its grant the lease is given to further keys. */
  readonly sharedMs: number;
}

/** Grants the leases of one client's counters and markers. */
export class SharedLeases {
  readonly #caller: Caller;
  readonly #groups = new Map<string, { id: Promise<bigint>; users: Set<string>; untilMs: number }>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Resolves to a lease for the key that `user` stands for. */
  leaseFor(user: string, { group, ttlSeconds, sharedMs }: Lifetime): Promise<bigint> {
    const nowMs = this.#caller.ports.clock.nowMs();
    const known = this.#groups.get(group);
    if (known !== undefined && nowMs < known.untilMs && known.users.add(user).size <= keysMax) return known.id;

    for (const [name, { untilMs }] of this.#groups) if (untilMs <= nowMs) this.#groups.delete(name);
    const id = this.#caller.call(services.Lease.LeaseGrant, { ttl: ttlSeconds }).then((lease) => lease.id);
    this.#groups.set(group, { id, users: new Set([user]), untilMs: nowMs + sharedMs });
    id.catch(() => this.#groups.delete(group));
    return id;
  }

  /** Stops using all leases, because one of them has ended early. */
  clear(): void {
    this.#groups.clear();
  }
}
