/** A network without peers, for tests of a single member: sent messages are lost, and nothing arrives. */
import type { PeerNetwork, PeerResponse } from "../index.ts";

/** A network without peers: it drops every message, and every request fails. */
export class LonelyNetwork implements PeerNetwork {
  start(): void {}
  send(): void {}
  flush(): void {}
  takesPairs(): Promise<boolean> {
    return Promise.reject(new Error("nobody is there"));
  }
  sendSnapshot(): void {}
  addPeer(): void {}
  removePeer(): void {}
  activeSinceMs(): undefined {}
  releaseOf(): undefined {}

  ask(url: string): Promise<PeerResponse> {
    return Promise.reject(new Error(`nobody answers at ${url}`));
  }

  request(id: bigint): Promise<PeerResponse> {
    return Promise.reject(new Error(`nobody answers for ${id.toString(16)}`));
  }

  async close(): Promise<void> {}
}
