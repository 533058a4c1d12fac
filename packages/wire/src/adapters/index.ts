export { type ConnectOptions, connect, SocketTransport } from "./connect.ts";
export { DirectWriter, writeToStream } from "./direct-socket.ts";
export { gzipCodec } from "./gzip-codec.ts";
export { type ListenOptions, listen, type WireListener } from "./listen.ts";
export { certificateOf, NodeByteStream, remoteAddressOf } from "./node-byte-stream.ts";
export { NodeClock } from "./node-clock.ts";
export { type PortMuxTargets, routeSocket } from "./port-mux.ts";
export { realTimers } from "./real-timers.ts";
export * from "./tls/index.ts";
