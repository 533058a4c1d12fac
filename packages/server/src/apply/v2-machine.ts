/**
 * Applies the v2 requests of the log to the v2 tree, and writes into it what the tree also holds of the cluster: members,
 * their attributes, the cluster's version. etcd's members do the same at the same entries, so indexes agree.
 */
import { etcdError, Request } from "@etcd-ts/proto";
import { compareMinor } from "../lib/compare-minor.ts";
import type { MemberAttributes, Membership, MembershipChange } from "../membership/index.ts";
import {
  firstReleaseWithoutTree,
  indexMarkerPath,
  namespaces,
  recordAddedMember,
  recordAttributes,
  recordClusterVersion,
  recordRemovedMember,
  recordUpdatedMember,
  UnknownV2MethodError,
  type V2Result,
  type V2Store,
  v2Methods,
} from "../v2/index.ts";
import { clusterRecordOf } from "./cluster-record.ts";

const membersPath = `${namespaces.members}/members`;
/** An entry causes at most two changes (a write and its expiry, or the removal of a member), so renumbering never lowers the index. */
const changesPerEntryMax = 2;

/** The state that v2 requests change. */
export interface V2MachineParts {
  readonly v2: V2Store;
  readonly membership: Membership;
}

/** Applies requests of v2, and keeps in the tree what it holds of the cluster. */
export class V2Machine {
  readonly #v2: V2Store;
  readonly #membership: Membership;

  constructor({ v2, membership }: V2MachineParts) {
    this.#v2 = v2;
    this.#membership = membership;
  }

  /** Applies the request of the log entry at `entryIndex`; throws `EtcdError` when no release knows its method. */
  apply(request: Request, entryIndex: number): V2Result {
    const record = clusterRecordOf(request);
    if (record === undefined) {
      if (!this.#v2.hasKeys) this.#renumberIfMarked(request, entryIndex);
      try {
        return this.#v2.apply(request);
      } catch (error) {
        if (error instanceof UnknownV2MethodError) throw etcdError("unknownMethod");
        throw error;
      }
    }
    // Members of 3.5 and before write these to the tree; nobody waits for the answer.
    if (record.type === "version") this.setVersion(record.version);
    else this.setAttributes(record.id, record.attributes);
    return {};
  }

  /**
   * Writes down a change of membership. A cluster founded as releases before 2.0 did has no members in the tree, and then
   * their indexes are those that its clients expect: `legacy` says that a founder is of such a cluster.
   */
  recordChange(change: MembershipChange, { legacy }: { readonly legacy: boolean }): void {
    const isFirst = this.#v2.index === 0;
    if (isFirst ? legacy : !this.#recordsMembers) return;
    this.#record(requestsOf(change, this.#membership));
  }

  /** Takes over what a member published about itself, and writes it down. */
  setAttributes(id: bigint, attributes: MemberAttributes): void {
    this.#membership.setAttributes(id, attributes);
    if (this.#recordsMembers) this.#record([recordAttributes({ id, ...attributes })]);
  }

  /** Takes over the version that the cluster has agreed on, and writes it down. */
  setVersion(version: string): void {
    this.#membership.setClusterVersion(version);
    if (this.#recordsMembers) this.#record([recordClusterVersion(version)]);
  }

  /** Gives all members the same index before the first client write: step 3 of `v2/index-marker.ts`. */
  #renumberIfMarked({ method, path }: Request, entryIndex: number): void {
    const isClientWrite = method !== v2Methods.sync && method !== v2Methods.quorumGet && path !== indexMarkerPath;
    if (!isClientWrite || this.#v2.peek(indexMarkerPath) === undefined) return;
    // After a downgrade, members of an etcd that keeps its tree would not follow.
    if (compareMinor(this.#membership.clusterVersion ?? "", firstReleaseWithoutTree) < 0) return;
    this.#record([Request.create({ method: v2Methods.delete, path: indexMarkerPath })]);
    this.#v2.renumber(changesPerEntryMax * entryIndex);
  }

  get #recordsMembers(): boolean {
    return this.#v2.peek(membersPath) !== undefined;
  }

  #record(requests: readonly Request[]): void {
    for (const request of requests) this.#v2.apply(request);
  }
}

function requestsOf(change: MembershipChange, membership: Membership): Request[] {
  switch (change.type) {
    case "add":
      return [recordAddedMember(change.member)];
    case "remove":
      return recordRemovedMember(change.id);
    case "promote":
    case "update":
      return [recordUpdatedMember(membership.member(change.id)!)];
    default:
      return change satisfies never;
  }
}
