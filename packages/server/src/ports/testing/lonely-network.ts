/**
 * The network of a member that has nobody to talk to: what is sent is lost and nothing arrives, as on a machine with its
 * cable out. For tests of one member.
 */
import type { PeerNetwork, PeerResponse } from "../index.ts";

/** Loses everything; every request fails. */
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
