/** The interfaces that a load implements for `npm run bench -- day`. */
import type { ProcessCluster } from "@etcd-ts/test";
import type { LatencyHistogram } from "../../generator/latency-histogram.ts";

/** The latencies that the clients saw. */
export interface Latencies {
  readonly writes: LatencyHistogram;
  /** The latencies of reads. Undefined if the load itself sends no reads. */
  readonly reads?: LatencyHistogram;
}

/** The length of a period with requests, and their rate as a multiple of the load's own. */
export interface Period {
  readonly seconds: number;
  readonly rateFactor: number;
}

/** Clients that are connected and ready to send their requests. */
export interface DayClients {
  /** Sends requests, and returns their latencies. Rejects if a request fails. It may be called again afterwards. */
  run(period: Period): Promise<Latencies>;
  /** Removes the history of the requests so far, so that a later compaction does not have to. */
  dropHistory(): Promise<void>;
  /** Disconnects. Rejects if a background client has failed. */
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
