/**
 * Detects foreign keys: keys below the `NAME/` prefix of a lock or election that belong to no waiter.
 * Every etcd client counts all keys below that prefix as the queue, so skipping
 * such a key would make this client disagree with the others on who is first.
 */
import { grpcCodes } from "@etcd-ts/proto";
import type { Entry } from "../kv/index.ts";
import { EtcdError } from "../rpc/index.ts";

/** Whether a key belongs to no waiter. A waiter's key is `NAME/` and its lease id, in hexadecimal or (npm's `etcd3`) in decimal. */
export function isForeign(name: string, { key, lease }: Entry): boolean {
  return lease === 0n || (key !== `${name}/${lease.toString(16)}` && key !== `${name}/${lease}`);
}

/** Returns the explanation for a foreign key at the front of a queue. */
export function describeForeign(name: string, { key }: Entry): string {
  return (
    `the lock or election ${JSON.stringify(name)} is blocked by the key ${JSON.stringify(key)}, ` +
    "which is not one of its own: choose a name that no other keys start with"
  );
}

/** Throws `failedPrecondition` if the key that holds a lock has no lease, and so would block it for ever. */
export function refusePermanent(name: string, holder: Entry | undefined): void {
  if (holder?.lease !== 0n) return;
  throw new EtcdError({ grpc: grpcCodes.failedPrecondition, text: describeForeign(name, holder) });
}
