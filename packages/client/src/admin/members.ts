/**
 * The members of a cluster: seen, added, removed.
 */
import { type Member, services } from "@etcd-ts/proto";
import { checkBoolean, checkId, checkRecord, checkStrings, optionsCheck } from "../arguments/index.ts";
import type { Caller, CallOptions } from "../rpc/index.ts";

const { Cluster } = services;
const checkListOptions = optionsCheck({ isLocal: checkBoolean });
const checkAddOptions = optionsCheck({ isLearner: checkBoolean }, { learner: "use isLearner" });

/** Changes who belongs to a cluster. */
export class Members {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Lists the members as the cluster agrees on them; `isLocal` asks one member for what it knows, which works without a leader. */
  async list(options: { readonly isLocal?: boolean } & CallOptions = {}): Promise<readonly Member[]> {
    return (
      await this.#caller.call(Cluster.MemberList, { linearizable: checkListOptions(options).isLocal !== true }, options)
    ).members;
  }

  /** Adds a member, which may join then; a learner follows without a vote until it is promoted. */
  async add(
    peerUrls: readonly string[],
    options: { readonly isLearner?: boolean } & CallOptions = {},
  ): Promise<Member> {
    const { isLearner = false } = checkAddOptions(options);
    const request = { peerUrls: checkStrings(peerUrls, "peerUrls"), isLearner };
    return (await this.#caller.call(Cluster.MemberAdd, request, options)).member!;
  }

  /** Removes a member for good. */
  async remove(id: bigint, options?: CallOptions): Promise<void> {
    await this.#caller.call(Cluster.MemberRemove, { id: checkId(id, "id") }, options);
  }

  /** Changes where the others reach a member. */
  async update(id: bigint, options: { readonly peerUrls: readonly string[] } & CallOptions): Promise<void> {
    const peerUrls = checkStrings(checkRecord(options, "options")["peerUrls"], "peerUrls");
    await this.#caller.call(Cluster.MemberUpdate, { id: checkId(id, "id"), peerUrls }, options);
  }

  /** Gives a learner its vote. */
  async promote(id: bigint, options?: CallOptions): Promise<void> {
    await this.#caller.call(Cluster.MemberPromote, { id: checkId(id, "id") }, options);
  }
}
