/**
 * The whole client library, for the commands that watch or lock. It is a module of its own, so that other commands
 * start without it.
 */
import { EtcdClient, type RawClient } from "@etcd-ts/client";

const clients = new WeakMap<RawClient, EtcdClient>();

/** Returns the one `EtcdClient` on the connections of `raw`. Closing `raw` closes it too. */
export function fullClientOf(raw: RawClient): EtcdClient {
  const client = clients.get(raw) ?? new EtcdClient({ endpoints: raw.endpoints }, raw.caller);
  clients.set(raw, client);
  return client;
}
