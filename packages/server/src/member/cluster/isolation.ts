/**
 * The state of a restarted member that cannot find a leader. It opens its client listeners anyway, so that an operator
 * can read and back up the last copy of the data. It stays isolated, and reports that it is not ready, until it has
 * published its attributes.
 */
import { type Entry, EntryType, type MemoryStorage } from "@etcd-ts/raft";
import type { Logger } from "../../ports/index.ts";
import { readLogRequest } from "../../state/apply/index.ts";
import type { Membership } from "../../state/membership/index.ts";
import { namespaces } from "../../state/v2/index.ts";

/** Dependencies of `Isolation`: the member's applied state, and the Raft log, which may be ahead of that state. */
export interface IsolationParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "member" | "clusterVersion">;
  readonly raftLog: MemoryStorage;
  readonly log: Logger;
  appliedIndex(): number;
}

const authReads: ReadonlySet<string> = new Set([
  "authenticate",
  "authStatus",
  "authUserGet",
  "authUserList",
  "authRoleGet",
  "authRoleList",
]);

/** Decides whether the member may serve without a quorum, and tracks whether it does. */
export class Isolation {
  readonly #parts: IsolationParts;
  readonly #listeners = new Set<() => void>();
  #isActive = false;

  constructor(parts: IsolationParts) {
    this.#parts = parts;
  }

  /** Whether clients are being served before the member has rejoined its cluster. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** Returns whether the log may hold a change of users or roles that is not applied yet. */
  hasAuthChange(): boolean {
    const { raftLog, appliedIndex } = this.#parts;
    const first = appliedIndex() + 1;
    const end = raftLog.lastIndex() + 1;

    const unapplied = first < end ? raftLog.entries(first, end, Number.POSITIVE_INFINITY) : [];
    return typeof unapplied === "string" || unapplied.some(changesAuth);
  }

  /**
   * Enters isolation and returns true. Returns false if the member has never served, has no cluster version, or may
   * have stale auth.
   */
  begin(): boolean {
    const { memberId, membership, raftLog, log, appliedIndex } = this.#parts;
    const hasServed = (membership.member(memberId)?.clientUrls.length ?? 0) > 0;
    if (!hasServed || membership.clusterVersion === undefined) return false;

    // An unapplied auth change may already be committed and acknowledged: serving without it could undo `auth enable`
    // or a revocation.
    if (this.hasAuthChange()) {
      log.warn(
        "no leader, and the log ends with an auth change that may be committed: clients are not served " +
          "until a quorum is back. If the other members are lost, stop this one and run etcdutl recover",
      );
      return false;
    }
    log.warn("no leader: serving only serializable reads, status and snapshots until a quorum is back", {
      "applied-index": appliedIndex(),
      "unapplied-entries": Math.max(0, raftLog.lastIndex() - appliedIndex()),
    });
    this.#isActive = true;
    return true;
  }

  /** Ends isolation permanently and notifies the listeners. */
  end(): void {
    this.#isActive = false;
    for (const run of [...this.#listeners]) run();
    this.#listeners.clear();
  }

  /** Calls `run` when isolation ends; returns a function that cancels the call. */
  onEnd(run: () => void): () => void {
    this.#listeners.add(run);
    return () => this.#listeners.delete(run);
  }
}

function changesAuth({ type, data }: Entry): boolean {
  if (type !== EntryType.normal || data.length === 0) return false;
  const found = readLogRequest(data);
  if ("request" in found) return found.request.method !== "QGET" && found.request.path.startsWith(namespaces.auth);
  return found.field?.startsWith("auth") === true && !authReads.has(found.field);
}
