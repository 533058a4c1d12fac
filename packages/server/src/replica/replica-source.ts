/** The port through which a replica reaches its primary's archive. */
import type { ObjectStore } from "../ports/index.ts";

/** The archive that a replica follows. */
export interface ReplicaSource {
  /** Opens the archive without contacting it. The caller closes it. */
  open(): Promise<ObjectStore>;
  /** The timeline to start from, if the archive holds several. */
  readonly timeline: string | undefined;
}
