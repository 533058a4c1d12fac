/**
 * Serves large directory listings on the member's scheduler. The nodes are copied in one step, which gives the listing its single
 * point in time and shares keys and values with the tree. Sorting and JSON, which are most of the work, are done in slices as the
 * client reads.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Overload } from "../../limits/index.ts";
import type { HttpRequest } from "../../ports/index.ts";
import { listingPieces, type NodeForm, type V2Event, type V2Result } from "../../v2/index.ts";
import { waitFor } from "./wait-for.ts";

/** Runs `read` in the connection's turn. Rejects with an `EtcdError` if memory stays short or the client has gone. */
export async function readInTurn(overload: Overload, http: HttpRequest, read: () => V2Result): Promise<V2Result> {
  const { scheduler, memory } = overload;
  const delay = memory.delayOf("read", "large");
  if (delay !== undefined && (await waitFor(delay, http)) !== undefined) throw etcdError("memoryLimit");
  return new Promise((resolve, reject) => {
    scheduler.queueSlice(http.remoteAddress, () => {
      try {
        if ((http.connectionSignal ?? http.signal).aborted) throw etcdError("canceled");
        // Another listing may have taken the room since.
        resolve(memory.hasRoomFor("large") ? read() : readInTurn(overload, http, read));
      } catch (error) {
        reject(error);
      }
    });
  });
}

/** Returns the response body for a listing, which is written in slices. */
export function listingBody(
  { scheduler }: Overload,
  event: V2Event,
  options: { readonly http: HttpRequest; readonly form: NodeForm; readonly sorted: boolean },
): AsyncIterable<Uint8Array> {
  return scheduler.sliced(options.http.remoteAddress, listingPieces(event, options));
}
