/** Finds out which kinds of state a store holds, so that a command can name those that its copy leaves out. */
import { type OptionalKind, optionalKinds } from "@etcd-ts/proto";
import { type Bucket, buckets } from "../ports/index.ts";
import type { CoreState } from "../state/apply/index.ts";
import { readQuotaRules } from "../state/quota/index.ts";

/** The state of a running or stopped member. */
export interface HeldState extends Pick<CoreState, "backend" | "membership"> {
  readonly v2: { readonly hasKeys: boolean; readonly hasAuth: boolean };
}

/** Returns the optional kinds of state that exist, including staged writes. */
export function heldKinds({ backend, membership, v2 }: HeldState): OptionalKind[] {
  const hasRecords = (bucket: Bucket) => backend.slice(bucket, { start: new Uint8Array(0), limit: 1 }).length > 0;
  const { quotas, rateLimits } = readQuotaRules(backend);

  const isHeld: Record<OptionalKind, boolean> = {
    leases: hasRecords(buckets.lease),
    auth: hasRecords(buckets.authUsers) || hasRecords(buckets.authRoles),
    v2Keys: v2.hasKeys,
    v2Auth: v2.hasAuth,
    quotas: quotas.length + rateLimits.length > 0,
    alarms: hasRecords(buckets.alarm),
    witness: membership.witness !== undefined,
  };
  return optionalKinds.filter((kind) => isHeld[kind]);
}
