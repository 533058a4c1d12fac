/** Chooses the load generator's gRPC client: our own, or one built on node:http2 as a cross-check. */
import type { LoadClient } from "./load-client.ts";
import type { Load } from "./loads.ts";
import { connectNodeHttp2 } from "./node-http2-client.ts";
import { connectWire } from "./wire-client.ts";

/** Opens a connection for the load with the named client, `wire` or `node`. Only `wire` supports TLS and tokens. */
export async function connectLoadClient(
  endpoint: string,
  { client, load }: { client: string; load: Load },
): Promise<LoadClient> {
  return client === "node" ? connectNodeHttp2(endpoint) : connectWire(endpoint, load);
}
