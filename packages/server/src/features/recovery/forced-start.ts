/** The inputs of a start that forces a new cluster. */
import type { ObjectStore } from "../../ports/index.ts";
import type { RecoveryPorts } from "./consult-witness.ts";
import type { RecoveryRequest } from "./recovery-files.ts";
import type { WaitFence } from "./rivals.ts";
import type { Survivor } from "./survivor.ts";

/** The I/O interfaces of a starting member that a recovery uses. */
export interface ForcedStartPorts extends RecoveryPorts {
  readonly backup?:
    | {
        readonly store: ObjectStore;
        readonly url?: string;
        readonly uploader?: string | undefined;
        readonly keyFile?: string | undefined;
        /** Whether the member runs with `--bootstrap-from-backup`. */
        readonly bootstraps?: boolean | undefined;
      }
    | undefined;
}

/** A quorum recovery that a starting member is about to carry out. */
export interface ForcedRecovery {
  readonly survivor: Survivor;
  /** The ID of the generation that it begins. */
  readonly generationId: bigint;
  /** The request to carry out; undefined for `--force-new-cluster`. */
  readonly request: RecoveryRequest | undefined;
  /**
   * Whether the advertised peer URLs differ from the member's stored ones, as when a copy is started for a recovery
   * drill.
   */
  readonly hasMoved: boolean;
  /** The wait record of the data directory, if it has one. */
  readonly waitRecord?: WaitFence | undefined;
}
