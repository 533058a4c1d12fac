/**
 * Rejects auth and downgrade requests during a rolling upgrade from this server's first release (commit 0d187ec). A member of that
 * release would skip them, and keep different users and permissions after its own upgrade.
 */
import { type EtcdError, etcdError } from "@etcd-ts/proto";
import { isSkippedByFirstRelease, type RequestField } from "../../apply/index.ts";
import type { Membership } from "../../membership/index.ts";
import type { Logger, PeerNetwork } from "../../ports/index.ts";

/** The members, their releases, and a logger to report which member needs an upgrade. */
export interface FirstReleaseSurroundings {
  readonly membership: Membership;
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly log: Logger;
}

/** Returns the error for a request that must not be proposed yet, and logs the cause; undefined when it may be proposed. */
export function refusalForFirstRelease(field: RequestField, around: FirstReleaseSurroundings): EtcdError | undefined {
  if (!isSkippedByFirstRelease(field)) return undefined;
  const { membership, network, log } = around;
  const old = membership.members.find(({ id }) => network.releaseOf(id)?.isFirstRelease === true);
  if (old === undefined) return undefined;
  log.warn("rejected a request that the release of another member cannot apply", {
    request: field,
    "remote-peer-name": old.name,
    advice: "finish the rolling upgrade, then retry",
  });
  return etcdError("notCapable");
}
