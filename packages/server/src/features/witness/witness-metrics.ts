/**
 * The metrics of the witness. They exist on every member, and are 0 if there is neither a witness nor `--witness-url`.
 */
import type { witnesspb } from "@etcd-ts/proto";
import type { Metrics } from "../../ports/index.ts";

/** Declares gauges that read the member's report at each scrape. */
export function declareWitnessMetrics(metrics: Metrics, report: () => witnesspb.WitnessReport): void {
  metrics.gaugeOf(
    {
      name: "etcd_witness_voting",
      help: "1 if a witness is set and has a vote, which needs an even number of voters.",
    },
    () => Number(report().isCounted),
  );
  metrics.gaugeOf(
    {
      name: "etcd_witness_degraded",
      help: "1 while half of the voters rely on the witness's vote. Members that follow a leader report 0.",
    },
    () => Number(report().isDegraded),
  );
  metrics.gaugeOf(
    {
      name: "etcd_witness_failing",
      help:
        "1 if this member cannot use the cluster's witness, or cannot set that of --witness-url. " +
        "Checked every 10 s.",
    },
    () => Number(report().problem !== ""),
  );
}
