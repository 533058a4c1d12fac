/**
 * The dispatcher of committed entries, for a running member and every replay. It applies the entries that change the
 * membership or the v2 tree, and leaves all others to `StateMachine`. The two belong together because the v2 tree
 * records the members and the cluster version. etcd makes the same writes at the same entries, so v2 indexes match in a
 * mixed cluster.
 */

import {
  DecodeError,
  type EtcdError,
  etcdError,
  type InternalRequestView,
  membershippb,
  Request,
} from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { required } from "../../lib/assert.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import type { Logger } from "../../ports/index.ts";
import {
  type MemberAttributes,
  type Membership,
  type MembershipChange,
  refusalForClients,
} from "../membership/index.ts";
import {
  firstReleaseWithoutTree,
  indexMarkerPath,
  namespaces,
  recordAddedMember,
  recordAttributes,
  recordClusterVersion,
  recordRemovalAgain,
  recordRemovedMember,
  recordUpdatedMember,
  UnknownV2MethodError,
  type V2Result,
  type V2Store,
  v2Methods,
} from "../v2/index.ts";
import { type AppliedRequest, noResponse, refused } from "./applied-request.ts";
import { clusterRecordOf } from "./cluster-record.ts";
import { type KnownRequests, type LogRequest, readLogRequest } from "./log-request.ts";
import { changeMembership, decodeCommittedChange } from "./membership-change.ts";
import { UnknownRequestError } from "./unknown-request.ts";

const membersPath = `${namespaces.members}/members`;
/**
 * Maximum number of v2 changes that one log entry causes (a write and its expiry, or the removal of a member).
 * Renumbering sets the v2 index to the entry's index times this number, so it never lowers the v2 index.
 */
const changesPerEntryMax = 2;
/** The code of the v2 error `Root is read only`. */
const readOnlyCode = 107;

/** The v3 requests that `ClusterMachine` applies. */
export type ClusterField = "clusterVersionSet" | "clusterMemberAttrSet" | "downgradeInfoSet";

/** The state that `ClusterMachine` changes. */
export interface ClusterMachineParts {
  readonly v2: V2Store;
  readonly membership: Membership;
  readonly log?: Logger;
  /**
   * Returns an error while the cluster is a read-only replica. A replica's v2 tree is a copy of the primary's, and
   * holds no records about the replica cluster itself.
   */
  readonly readOnlyRefusal?: () => EtcdError | undefined;
}

/** Applies entries to the membership and the v2 tree. A replay that needs no other state uses it alone. */
export class ClusterMachine {
  readonly #v2: V2Store;
  readonly #membership: Membership;
  readonly #log: Logger | undefined;
  readonly #readOnlyRefusal: () => EtcdError | undefined;

  constructor({ v2, membership, log, readOnlyRefusal = () => undefined }: ClusterMachineParts) {
    this.#readOnlyRefusal = readOnlyRefusal;
    this.#v2 = v2;
    this.#membership = membership;
    this.#log = log;
  }

  /**
   * Applies an entry, or returns its decoded v3 request if that concerns other state. Throws `UnknownRequestError` if
   * the entry cannot be decoded.
   */
  apply(entry: Entry, known?: KnownRequests): AppliedRequest | InternalRequestView {
    if (entry.type !== EntryType.normal) return this.#applyChange(entry);
    if (entry.data.length === 0) return { id: 0n, outcome: noResponse, kind: "" };

    const read = readOrRefuse(entry.data, known);
    const kind = "request" in read ? read.request.method : (read.field ?? "");
    try {
      if ("request" in read)
        return { id: read.id, outcome: { error: undefined, response: this.#applyV2(read.request, entry.index) }, kind };
      return this.#applyV3(read) ? { id: read.id, outcome: noResponse, kind } : read;
    } catch (error) {
      return { id: read.id, outcome: refused(error), kind };
    }
  }

  /** Applies a membership change. If it names a member, its response is the new member list. */
  #applyChange(entry: Entry): AppliedRequest {
    const committed = decodeCommittedChange(entry);
    const { id, change } = committed;

    const refusal = changeMembership(this.#membership, committed);
    if (refusal !== undefined) {
      this.#log?.warn("skipped a membership change that is no longer valid", { reason: refusal });
      return { id, outcome: refused(etcdError(refusalForClients[refusal])), kind: "" };
    }

    if (change !== undefined) this.#recordChange(change, committed);
    return { id, outcome: { error: undefined, response: change && this.#membership.members }, kind: "" };
  }

  /** Applies a request if it is a `ClusterField`, and returns whether it is. */
  #applyV3({ field, raw }: InternalRequestView): boolean {
    if (field === "clusterVersionSet") {
      this.#setVersion(membershippb.ClusterVersionSetRequest.decode(raw).ver);
    } else if (field === "clusterMemberAttrSet") {
      const { memberId, memberAttributes } = membershippb.ClusterMemberAttrSetRequest.decode(raw);
      this.#setAttributes(memberId, memberAttributes ?? { name: "", clientUrls: [] });
    } else if (field === "downgradeInfoSet") {
      const { enabled, ver } = membershippb.DowngradeInfoSetRequest.decode(raw);
      this.#membership.setDowngrade({ enabled, targetVersion: enabled ? ver : "" });
    } else {
      return false;
    }
    return true;
  }

  /** Applies the request of the log entry at `entryIndex`; throws `EtcdError` when no release knows its method. */
  #applyV2(request: Request, entryIndex: number): V2Result {
    const record = clusterRecordOf(request);
    if (record === undefined) {
      const readOnly = this.#readOnlyRefusal();
      if (readOnly !== undefined && request.method !== v2Methods.quorumGet)
        return { failure: { code: readOnlyCode, cause: readOnly.message, index: this.#v2.index } };

      if (!this.#v2.hasKeys) this.#renumberIfMarked(request, entryIndex);
      try {
        return this.#v2.apply(request);
      } catch (error) {
        if (error instanceof UnknownV2MethodError) throw etcdError("unknownMethod");
        throw error;
      }
    }

    // etcd 3.5 and earlier propose cluster metadata as v2 writes. No client waits for the response.
    if (record.type === "version") this.#setVersion(record.version);
    else this.#setAttributes(record.id, record.attributes);
    return {};
  }

  /**
   * Records a membership change in the v2 tree. A cluster that was bootstrapped as before etcd 2.0 stores no members in
   * the tree, so that its v2 indexes are the ones that its clients expect. `legacy` marks the bootstrap entry of such a
   * cluster.
   */
  #recordChange(change: MembershipChange, { legacy }: { readonly legacy: boolean }): void {
    const isFirst = this.#v2.index === 0;
    if (isFirst ? legacy : !this.#recordsMembers) return;
    this.#record(requestsOf(change, this.#membership));
  }

  /** Sets a member's published attributes in the membership and records them in the v2 tree, unless it was removed. */
  #setAttributes(id: bigint, attributes: MemberAttributes): void {
    this.#membership.setAttributes(id, attributes);
    if (!this.#recordsMembers) return;
    if (!this.#membership.isRemoved(id)) return this.#record([recordAttributes({ id, ...attributes })]);

    // All members must keep the same v2 index. Go etcd writes nothing here, but etcd-ts 1.5 and earlier write once.
    if (!this.#mayHaveGoTrees) this.#record([recordRemovalAgain(id)]);
  }

  /** Sets the cluster version in the membership and records it in the v2 tree. */
  #setVersion(version: string): void {
    this.#membership.setClusterVersion(version);
    if (this.#recordsMembers) this.#record([recordClusterVersion(version)]);
  }

  /**
   * If the index marker exists (see `v2/index-marker.ts`), sets the v2 index to the same value on all members before
   * the first client write.
   */
  #renumberIfMarked({ method, path }: Request, entryIndex: number): void {
    const isClientWrite = method !== v2Methods.sync && method !== v2Methods.quorumGet && path !== indexMarkerPath;
    if (!isClientWrite || this.#v2.peek(indexMarkerPath) === undefined) return;
    // Do not renumber after a downgrade: Go etcd members that keep a v2 tree would not do the same, and their v2 index
    // would diverge.
    if (this.#mayHaveGoTrees) return;
    this.#record([Request.create({ method: v2Methods.delete, path: indexMarkerPath })]);
    this.#v2.renumber(changesPerEntryMax * entryIndex);
  }

  /** Whether the cluster version allows Go etcd members that keep a v2 tree. */
  get #mayHaveGoTrees(): boolean {
    return compareMinor(this.#membership.clusterVersion ?? "", firstReleaseWithoutTree) < 0;
  }

  get #recordsMembers(): boolean {
    return this.#v2.peek(membersPath) !== undefined;
  }

  #record(requests: readonly Request[]): void {
    if (this.#readOnlyRefusal() !== undefined) return;
    for (const request of requests) this.#v2.apply(request);
  }
}

function readOrRefuse(data: Uint8Array, known: KnownRequests | undefined): LogRequest {
  try {
    return readLogRequest(data, known);
  } catch (error) {
    if (error instanceof DecodeError) throw new UnknownRequestError(data);
    throw error;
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
      return [recordUpdatedMember(required(membership.member(change.id), "a promoted or updated member exists"))];
    default:
      return change satisfies never;
  }
}
