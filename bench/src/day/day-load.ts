/** The interfaces that a load implements for `npm run bench -- day`. */
import type { ProcessCluster } from "@etcd-ts/test";
import type { PacedLatencies } from "./paced-calls.ts";

/** The latencies that the clients saw. */
export interface Latencies {
  readonly writes: PacedLatencies;
  /** The latencies of reads. Undefined if the load itself sends no reads. */
  readonly reads?: PacedLatencies;
}

/** Clients that are connected and ready to send their requests. */
export interface DayClients {
  /** Sends requests for `seconds`, and returns their latencies. Rejects if a request fails. */
  run(seconds: number): Promise<Latencies>;
  close(): Promise<void>;
}

/** A light, steady load on three members with mutual TLS. */
export interface DayLoad {
  /** The word for a write in the result tables, such as "put". */
  readonly writeName: string;
  /** The flags that every member gets. */
  readonly flags: readonly string[];
  connect(cluster: ProcessCluster): Promise<DayClients>;
}
