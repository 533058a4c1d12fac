/** The interfaces that a load implements for `npm run bench -- day`. */
import type { ProcessCluster } from "@etcd-ts/test";
import type { PacedLatencies } from "./paced-calls.ts";

/** The latencies that the clients saw. */
export interface Latencies {
  readonly writes: PacedLatencies;
  /** Undefined if the load has no reads of its own. */
  readonly reads?: PacedLatencies;
}

/** Clients that are connected and ready to send their requests. */
export interface DayClients {
  /** Sends requests for this long. Rejects if one fails. */
  run(seconds: number): Promise<Latencies>;
  close(): Promise<void>;
}

/** A light, steady load on three members with mutual TLS. */
export interface DayLoad {
  /** Names a write in the tables, such as "put". */
  readonly writeName: string;
  /** The flags that every member gets. */
  readonly flags: readonly string[];
  connect(cluster: ProcessCluster): Promise<DayClients>;
}
