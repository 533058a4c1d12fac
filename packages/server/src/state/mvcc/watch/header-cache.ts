/**
 * Caches the encoded `header` field of a WatchResponse, so that all responses for a revision share one encoding. The
 * cluster ID and member ID never change, so the revision, term and leader identify a header.
 */
import { ResponseHeader } from "@etcd-ts/proto";

/** Creates response headers with this member's cluster ID, member ID and term, and a given revision. */
export interface HeaderSource {
  at(revision: number): ResponseHeader;
}

const tagHeader = 0x0a;
/**
 * The number of cached headers. More than one is needed, because the same batch of revisions is sent to many streams in
 * turn.
 */
const slotCount = 64;

interface Slot {
  readonly revision: number;
  readonly raftTerm: number;
  readonly leaderId: bigint | undefined;
  readonly field: Uint8Array;
}

/** Encodes headers and caches the most recent ones. */
export class HeaderCache {
  readonly #source: HeaderSource;
  readonly #slots = new Array<Slot | undefined>(slotCount).fill(undefined);

  constructor(source: HeaderSource) {
    this.#source = source;
  }

  /** Returns the header as an unencoded object, for responses that are encoded whole. */
  at(revision: number): ResponseHeader {
    return this.#source.at(revision);
  }

  /**
   * Returns the encoded `header` field for a revision, including its tag and length. The caller must not modify the
   * bytes.
   */
  field(revision: number): Uint8Array {
    const header = this.#source.at(revision);
    const slot = this.#slots[revision % slotCount];
    const { raftTerm, leaderId } = header;
    if (slot?.revision === revision && slot.raftTerm === raftTerm && slot.leaderId === leaderId) return slot.field;
    const message = ResponseHeader.encode(header);
    // A header has at most 55 bytes, so its length fits in one byte.
    const field = Uint8Array.of(tagHeader, message.length, ...message);
    this.#slots[revision % slotCount] = { revision, raftTerm, leaderId, field };
    return field;
  }
}
