/**
 * Validates, enables and cancels a downgrade of the cluster by one minor version (`etcdctl downgrade`), with etcd's
 * errors. The downgrade state is replicated through Raft, and the leader acts on it (`leader/version-monitor.ts`).
 */

import { etcdError, membershippb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { minorBefore } from "../leader/version-monitor.ts";
import type { MemberCore } from "../member-core.ts";
import { catchUp } from "../requests/catch-up.ts";

/** Enables and cancels downgrades. Every method resolves with an error if the request is rejected. */
export class Downgrades {
  readonly #core: MemberCore;

  constructor(core: MemberCore) {
    this.#core = core;
  }

  /** Checks whether the cluster could be downgraded to a version, which is written like `3.6` or `3.6.0`. */
  async validate(version: string): Promise<Error | undefined> {
    const { membership } = this.#core.state;
    const [, major, minor] = /^(\d+)\.(\d+)(?:\.\d+(?:[-+].+)?)?$/.exec(version) ?? [];
    if (minor === undefined) return etcdError("wrongDowngradeVersionFormat");
    if (membership.clusterVersion === undefined) return etcdError("clusterVersionUnavailable");

    const failure = await catchUp(this.#core.requests);
    if (failure !== undefined) return failure;
    if (`${Number(major)}.${Number(minor)}.0` !== minorBefore(membership.clusterVersion))
      return etcdError("invalidDowngradeTargetVersion");
    return membership.downgrade.enabled ? etcdError("downgradeInProcess") : undefined;
  }

  /** Enables a downgrade, and resolves when the request is applied. */
  async enable(version: string): Promise<Error | undefined> {
    const failure = await this.validate(version);
    if (failure !== undefined) {
      this.#core.local.ports.log.warn("reject downgrade request", { error: failure.message });
      return failure;
    }

    const { clusterVersion } = this.#core.state.membership;
    assert(clusterVersion !== undefined, "a cluster never loses its version");
    return this.#propose({ enabled: true, ver: minorBefore(clusterVersion) });
  }

  /** Cancels the downgrade in progress. If there is none, it only logs a warning, as etcd does. */
  async cancel(): Promise<Error | undefined> {
    const { membership } = this.#core.state;
    const { log } = this.#core.local.ports;
    const failure = await catchUp(this.#core.requests);
    if (failure !== undefined) return failure;
    if (membership.downgrade.enabled) return this.#propose({ enabled: false, ver: "" });

    log.warn("failed to cancel downgrade", { error: etcdError("noInflightDowngrade").message });
    return undefined;
  }

  #propose(request: membershippb.DowngradeInfoSetRequest): Promise<Error | undefined> {
    const raw = membershippb.DowngradeInfoSetRequest.encode(request);
    return new Promise((resolve) => this.#core.requests.propose("downgradeInfoSet", raw, resolve));
  }
}
