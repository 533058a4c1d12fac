/**
 * Chooses the servers and faults of a round. The members are all etcd-ts, all another server (`--exec`, for
 * comparison), or two of another server with one etcd-ts member (`--beside`).
 */
import type { SeededRandom } from "../../harness/index.ts";
import { type Episode, episodes, orderOf } from "./episodes.ts";
import { maintenanceEpisodes } from "./maintenance-episodes.ts";
import { mixedEpisodes, mixedOrder } from "./mixed-episodes.ts";
import type { OtherServer } from "./stage.ts";

/** The programs that a round's members run, and the faults to inject. */
export interface Cast {
  /** Returns the program that a member runs; undefined for etcd-ts. */
  programOf(name: string): OtherServer | undefined;
  /** Whether any member runs Go etcd. */
  readonly hasEtcd: boolean;
  /** Whether all members serve the v2 API. */
  readonly hasV2: boolean;
  /**
   * Mode of the `Bystander` client, if any. `faults` tolerates unavailable members, and `maintenance` tolerates no
   * failed request.
   */
  readonly bystander: "faults" | "maintenance" | undefined;
  readonly episodes: ReadonlyMap<string, Episode>;
  /** Returns the names of the episodes in the order in which a round runs them. */
  order(random: SeededRandom): string[];
}

/** The server programs to run, and how often to inject each fault. */
export interface CastOptions {
  /** The server that all members run instead of etcd-ts (`--exec`). */
  readonly exec?: OtherServer | undefined;
  /** The server that the second and third initial members run instead of etcd-ts (`--beside`). */
  readonly beside?: OtherServer | undefined;
  /** Whether the episodes are maintenance instead of faults. */
  readonly isMaintenance: boolean;
  readonly times: number;
}

const neighbours = ["m2", "m3"];

/** Returns the servers and faults of a round for these command line options. */
export function castOf({ exec, beside, isMaintenance, times }: CastOptions): Cast {
  const other = beside ?? exec;
  const programOf = (name: string) => (beside === undefined ? exec : neighbours.includes(name) ? beside : undefined);
  const shared = { programOf, hasEtcd: other !== undefined, hasV2: other?.flags.includes("--enable-v2") ?? true };
  if (isMaintenance) {
    const names = Array.from({ length: times }, () => [...maintenanceEpisodes.keys()]).flat();
    return {
      ...shared,
      bystander: "maintenance",
      episodes: maintenanceEpisodes,
      order: (random) => random.shuffled(names),
    };
  }
  if (beside !== undefined) return { ...shared, bystander: "faults", episodes: mixedEpisodes, order: mixedOrder };
  return { ...shared, bystander: "faults", episodes, order: (random) => orderOf(random, times) };
}
