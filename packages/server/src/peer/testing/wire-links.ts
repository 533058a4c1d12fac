/**
 * Simulates the links from one member to its peers. Every message goes through the same stateful codecs as on the two
 * real streams, and is decoded in chunks, as if it came from a socket. As a result, members share no memory, and any
 * field that the codecs drop is missing in simulations too.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { AppendDecoder, AppendEncoder, EntriesEncoder, MessageDecoder, MessageEncoder } from "../index.ts";

/** One in this many encoded pieces is split in two before it is decoded. */
const wholePieces = 8;

/** The simulated links from one member process to all of its peers. */
export class WireLinks {
  readonly #from: bigint;
  readonly #entries = new EntriesEncoder();
  readonly #links = new Map<object, WireLink>();

  constructor(from: bigint) {
    this.#from = from;
  }

  /**
   * Returns the message as its target decodes it. `run` identifies one run of the target's process; a new run gets new
   * streams.
   */
  carry(message: Message, run: object): Message {
    let link = this.#links.get(run);
    if (link === undefined) {
      link = new WireLink(this.#entries, { local: message.to, remote: this.#from });
      this.#links.set(run, link);
    }
    return link.carry(message);
  }
}

class WireLink {
  readonly #append: { readonly encoder: AppendEncoder; readonly decoder: AppendDecoder };
  readonly #general = { encoder: new MessageEncoder(), decoder: new MessageDecoder() };
  #pieces = 0;

  constructor(entries: EntriesEncoder, ends: { readonly local: bigint; readonly remote: bigint }) {
    this.#append = { encoder: new AppendEncoder(entries), decoder: new AppendDecoder(ends) };
  }

  carry(message: Message): Message {
    const { encoder, decoder } = message.type === MessageType.app ? this.#append : this.#general;
    const pieces: Uint8Array[] = [];
    encoder.encode(message, pieces);
    const read: Message[] = [];
    for (const piece of pieces) {
      // Occasionally split a frame in two, at a different position each time.
      const turn = this.#pieces++;
      const cut = turn % wholePieces === 0 ? (turn / wholePieces) % (piece.length + 1) : 0;
      if (cut > 0) decoder.push(piece.slice(0, cut), read);
      decoder.push(piece.slice(cut), read);
    }
    assert(read.length === 1, () => `${read.length} messages were read where one was written`);
    return read[0]!;
  }
}
