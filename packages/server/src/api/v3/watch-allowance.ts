/** Counts the watches of one stream toward its client's limit of open watches. */
import { formatStatus, type GrpcCode } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import type { Client } from "../../member/index.ts";
import type { CallPeer } from "./caller.ts";
import type { V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** The limit of one watch stream. */
export interface WatchAllowance {
  /** Returns the cancel reason if the client may not create another watch. */
  refusal(): string | undefined;
  /** Records the number of watches that the stream has now; 0 when it ends. */
  hold(count: number): void;
}

const unlimited: WatchAllowance = { refusal: () => undefined, hold() {} };

/** Returns the allowance of a stream. The watches by which the server waits for a lock or an election do not count. */
export function watchAllowanceOf(
  { callers }: V3Router,
  { traffic }: Pick<V3Member, "traffic">,
  call: StreamCall,
): WatchAllowance {
  if ((call.peer as CallPeer).isNested === true) return unlimited;
  // The client as of the last creation: its token may expire while its watches go on.
  let client: Client | undefined;
  return {
    refusal() {
      client = callers.clientOf(call);
      const refusal = traffic.refusalOfWatch(client);
      return refusal && formatStatus({ grpc: refusal.code as GrpcCode, text: refusal.message });
    },
    hold(count) {
      if (client !== undefined) traffic.watches.set(call, { client, count });
    },
  };
}
