/**
 * Proves that the voters use one store, and not copies of it, each of which would grant its own vote. A member that has
 * just replaced its token asks the others to read it. A voter that reads anything else uses another store.
 *
 * Invariant: a member that has seen a difference requests nothing from the witness until that voter has read the same
 * token again, or is removed. The difference is kept in `member/witness-split`, because the voter may be unreachable
 * after a restart:
 *
 *   <witness ID> <member ID>...
 */
import { encodeText } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { equalBytes } from "../../lib/bytes.ts";
import { type Member, memberPaths } from "../../member/index.ts";
import { readTextFile, replaceTextFile } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";
import { askPeer, connectedVoters, statuses } from "./witness-peers.ts";
import { objectName, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

const peerTimeoutMs = 2_000;

/** Checks that this member and the other voters all use the same witness store. */
export class StoreComparison {
  readonly #member: Member;
  readonly #place: WitnessPlace;
  readonly #path: string;
  /** The hexadecimal IDs of the voters whose store returned a different value for this member's token. */
  #differing = new Set<string>();
  #savedIds = "";
  /** The voters that responded in the last comparison. */
  #responded: readonly bigint[] = [];
  #isComparing = false;

  /** Creates a comparison, and loads the differing voters from `member/witness-split`. */
  static async open(member: Member, place: WitnessPlace): Promise<StoreComparison> {
    const comparison = new StoreComparison(member, place);
    const text = (await readTextFile(member.ports.disk, comparison.#path)) ?? "";
    const [witnessId, ...ids] = text.trimEnd().split(" ");

    if (witnessId === formatId(place.witnessId)) {
      comparison.#differing = new Set(ids);
      comparison.#savedIds = ids.join(" ");
    }
    return comparison;
  }

  private constructor(member: Member, place: WitnessPlace) {
    this.#member = member;
    this.#place = place;
    this.#path = memberPaths(member.options).witnessSplit;
  }

  /** Why the member must not use the witness; undefined if no voter is known to have another store. */
  get problem(): string | undefined {
    const other = this.#member.membership.voters.find(({ id }) => this.#differing.has(formatId(id)));
    if (other === undefined) return undefined;

    return (
      `member ${other.name || formatId(other.id)} does not read what this member wrote to ${this.#place.store.url}, ` +
      'so they use different copies of the store: give all members the same one, then run "etcdctl witness set" again'
    );
  }

  /** Whether every connected voter has responded in the last comparison. */
  get isComplete(): boolean {
    return connectedVoters(this.#member).every((id) => this.#responded.includes(id));
  }

  /**
   * Asks the connected voters to read this member's token, which must not be replaced meanwhile. Rejects if the store
   * or the disk fails.
   */
  async compare(): Promise<void> {
    assert(!this.#isComparing, "comparisons of the witness store never overlap");
    this.#isComparing = true;
    try {
      await this.#askVoters();
      await this.#save();
    } finally {
      this.#isComparing = false;
    }
  }

  /**
   * Returns the checksum of a member's token. Rejects if the store has no valid witness record, because such a store
   * grants no vote and so cannot act as a second witness.
   */
  async readToken(memberId: bigint): Promise<Uint8Array> {
    const place = this.#place;
    const name = objectName({ ...place, memberId }, "token");
    const [token] = await Promise.all([place.store.read(name), new WitnessRecord(place).read()]);

    const checksum = token === undefined ? "missing" : updateCrc32c(0, token.bytes, 0, token.bytes.length);
    return encodeText(String(checksum));
  }

  async #askVoters(): Promise<void> {
    const member = this.#member;
    const ids = connectedVoters(member);
    if (ids.length === 0) {
      this.#responded = [];
      return;
    }

    const [own, ...responses] = await Promise.all([
      this.readToken(member.memberId),
      ...ids.map((id) => askPeer(member, { id, route: "read", timeoutMs: peerTimeoutMs })),
    ]);
    this.#responded = ids.filter((_, at) => responses[at] !== undefined);

    // Skip a voter that cannot read its witness store at the moment. It makes its own comparison once it can.
    for (const [at, id] of ids.entries()) {
      const response = responses[at];
      if (response?.status !== statuses.ok) continue;
      if (equalBytes(response.body, own)) this.#differing.delete(formatId(id));
      else this.#differing.add(formatId(id));
    }
  }

  async #save(): Promise<void> {
    const { ports, membership } = this.#member;
    const { witnessId } = this.#place;
    const ids = [...this.#differing].join(" ");
    if (ids === this.#savedIds || membership.witness?.id !== witnessId) return;

    await replaceTextFile(ports.disk, { path: this.#path, text: `${formatId(witnessId)} ${ids}\n` });
    this.#savedIds = ids;
  }
}
