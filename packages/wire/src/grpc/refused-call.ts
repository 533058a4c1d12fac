/**
 * The stream of a request that is rejected before it reaches a handler, for example because it is not gRPC or has an
 * unknown path. The stream only waits for the peer to stop sending.
 */
import { Http2Stream } from "../http2/index.ts";

/** The HTTP/2 stream of a rejected request. It ignores all further frames and events. */
export class RefusedCall extends Http2Stream {
  override onHeaders(): void {}
  override onData(): void {}
  override onRemoteEnd(): void {}
  override onReset(): void {}
  override onDeadline(): void {}
  override onSent(): void {}
}
