/**
 * Detects foreign keys: keys below the `NAME/` prefix of a lock or election that belong to no waiter.
 * Every etcd client counts all keys below that prefix as the queue, so skipping
 * such a key would make this client disagree with the others on who is first.
 */
import { grpcCodes } from "@etcd-ts/proto";
import type { Entry } from "../kv/index.ts";
import { EtcdError } from "../rpc/index.ts";

/**
 * Whether a key was not created by a waiter for the lock or election `name`. A waiter's key is `NAME/` followed by its
 * lease id, in hexadecimal, or in decimal if it comes from npm's `etcd3`.
 */
export function isForeign(name: string, { key, lease }: Entry): boolean {
  return lease === 0n || (key !== `${name}/${lease.toString(16)}` && key !== `${name}/${lease}`);
}

/**
 * Returns a message which explains that the lock or election is blocked by a key that does not belong to any waiter.
 */
export function describeForeign(name: string, { key }: Pick<Entry, "key">): string {
  return (
    `the lock or election ${JSON.stringify(name)} is blocked by the key ${JSON.stringify(key)}, ` +
    "which is not one of its own: choose a name that no other keys start with"
  );
}

/**
 * Throws `failedPrecondition` if the key that holds a lock has no lease, because such a key would block the lock
 * forever.
 */
export function refusePermanent(name: string, holder: Pick<Entry, "key" | "lease"> | undefined): void {
  if (holder?.lease !== 0n) return;
  throw new EtcdError({ grpc: grpcCodes.failedPrecondition, text: describeForeign(name, holder) });
}
