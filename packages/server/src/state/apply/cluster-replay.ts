/**
 * Replays entries only for their effect on the v2 tree and the membership, because the store already has all other
 * state. This is needed to import an etcd database, whose keys, leases and users are at a later index than the v2 tree
 * in its snapshot file.
 */
import { EtcdError, membershippb } from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { readLogRequest } from "./log-request.ts";
import { decodeCommittedChange } from "./membership-change.ts";
import { V2Machine, type V2MachineParts } from "./v2-machine.ts";

/** Replays committed entries, in order, for the v2 tree and the membership. */
export class ClusterReplay {
  readonly #parts: V2MachineParts;
  readonly #v2: V2Machine;

  constructor(parts: V2MachineParts) {
    this.#parts = parts;
    this.#v2 = new V2Machine(parts);
  }

  /** Applies an entry. Returns false if it is a membership change that is rejected as no longer valid. */
  apply(entry: Entry): boolean {
    if (entry.type !== EntryType.normal) return this.#change(entry);
    if (entry.data.length > 0) this.#request(entry);
    return true;
  }

  #change(entry: Entry): boolean {
    const { change, legacy } = decodeCommittedChange(entry);
    if (change === undefined) return true;
    const { membership } = this.#parts;
    if (membership.validate(change) !== undefined) return false;
    membership.apply(change);
    this.#v2.recordChange(change, { legacy });
    return true;
  }

  #request({ data, index }: Entry): void {
    const entry = readLogRequest(data);
    if ("request" in entry) {
      try {
        this.#v2.apply(entry.request, index);
      } catch (error) {
        // An `EtcdError` means that the request was also rejected when it was first applied.
        if (!(error instanceof EtcdError)) throw error;
      }
    } else if (entry.field === "clusterVersionSet") {
      this.#v2.setVersion(membershippb.ClusterVersionSetRequest.decode(entry.raw).ver);
    } else if (entry.field === "clusterMemberAttrSet") {
      const { memberId, memberAttributes } = membershippb.ClusterMemberAttrSetRequest.decode(entry.raw);
      this.#v2.setAttributes(memberId, memberAttributes ?? { name: "", clientUrls: [] });
    }
  }
}
