/** Replicates a v2 index marker that only this member has: step 2 of `state/v2/index-marker.ts`. */
import type { Request } from "@etcd-ts/proto";
import { indexMarkerPath, recordIndexMarker, type V2Store } from "../../state/v2/index.ts";

/**
 * Returns a function that proposes the v2 index marker if its value is still `local` and no such proposal is in flight.
 * `propose` must always call `done`.
 */
export function createIndexMarkerSharing(
  v2: V2Store,
  propose: (request: Request, done: () => void) => void,
): () => void {
  let isPending = false;
  return () => {
    if (isPending || v2.peek(indexMarkerPath)?.value !== "local") return;
    isPending = true;
    propose(recordIndexMarker("shared"), () => {
      isPending = false;
    });
  };
}
