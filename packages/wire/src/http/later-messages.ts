/** The messages that follow the first one in a streamed request body. */
import { type Http2Stream, MessageGate } from "../http2/index.ts";

/** Hands messages to one reader, on demand. While it does not ask, the client gets no flow-control credit. */
export class LaterMessages {
  readonly gate: MessageGate;
  #reader: ((messages: Uint8Array | undefined) => void) | undefined;
  #hasEnded = false;

  constructor(stream: Http2Stream) {
    this.gate = new MessageGate(stream);
    this.gate.pause();
    this.gate.onMessage((messages) => {
      this.gate.pause();
      this.#reader?.(messages);
    });
    this.gate.onEnd(() => this.#end());
  }

  /** Resolves with the next message, or with undefined once the request has ended. */
  readonly read = (): Promise<Uint8Array | undefined> =>
    new Promise((resolve) => {
      this.#reader = resolve;
      if (this.#hasEnded) resolve(undefined);
      else this.gate.resume();
    });

  /** Discards the unread messages, and ends the reading. */
  cancel(): void {
    this.gate.shut();
    this.#end();
  }

  #end(): void {
    this.#hasEnded = true;
    this.#reader?.(undefined);
  }
}
