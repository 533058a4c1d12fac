/** The client for etcd's Cluster service (membership). */
import { type Member, services } from "@etcd-ts/proto";
import { checkBoolean, checkId, checkRecord, checkStrings, optionsCheck } from "../arguments/index.ts";
import type { Caller, CallOptions } from "../rpc/index.ts";
import { type AdminCall, adminCall } from "./admin-call.ts";

const { Cluster } = services;
const checkListOptions = optionsCheck({ isLocal: checkBoolean });
const checkAddOptions = optionsCheck({ isLearner: checkBoolean }, { learner: "use isLearner" });

/** Lists, adds, updates, promotes and removes cluster members. */
export class Members {
  readonly #call: AdminCall;

  constructor(caller: Caller) {
    this.#call = adminCall(caller);
  }

  /**
   * Lists the members with a linearizable read. With `isLocal`, returns one member's local view, which needs no leader.
   */
  async list(options: { readonly isLocal?: boolean } & CallOptions = {}): Promise<readonly Member[]> {
    return (await this.#call(Cluster.MemberList, { linearizable: checkListOptions(options).isLocal !== true }, options))
      .members;
  }

  /** Adds a member, which can then be started to join the cluster. A learner does not vote until it is promoted. */
  async add(
    peerUrls: readonly string[],
    options: { readonly isLearner?: boolean } & CallOptions = {},
  ): Promise<Member> {
    const { isLearner = false } = checkAddOptions(options);
    const request = { peerUrls: checkStrings(peerUrls, "peerUrls"), isLearner };
    return (await this.#call(Cluster.MemberAdd, request, options)).member!;
  }

  /** Removes a member from the cluster permanently. */
  async remove(id: bigint, options?: CallOptions): Promise<void> {
    await this.#call(Cluster.MemberRemove, { id: checkId(id, "id") }, options);
  }

  /** Replaces the peer URLs of a member. */
  async update(id: bigint, options: { readonly peerUrls: readonly string[] } & CallOptions): Promise<void> {
    const peerUrls = checkStrings(checkRecord(options, "options")["peerUrls"], "peerUrls");
    await this.#call(Cluster.MemberUpdate, { id: checkId(id, "id"), peerUrls }, options);
  }

  /** Promotes a learner to a voting member. */
  async promote(id: bigint, options?: CallOptions): Promise<void> {
    await this.#call(Cluster.MemberPromote, { id: checkId(id, "id") }, options);
  }
}
