/**
 * `npm run bench -- day`: compares etcd-ts and Go etcd under the light, steady load that most clusters have. See
 * bench/README.md.
 */
import { parseArgs } from "node:util";
import { positive, runCommand } from "../../measuring/command.ts";
import { runDays } from "./day-run.ts";
import { comparisonTable, countsTable, summaryOf } from "./day-tables.ts";
import { nodeLeaseLoad } from "./node-lease-load.ts";
import { ordinaryLoad } from "./ordinary-load.ts";

/** Runs the command and returns its exit code. `ours` is the default of `--exec`. */
export function main(args: string[], ours: string): Promise<number> {
  return runCommand(async () => {
    const { values } = parseArgs({
      args,
      options: {
        exec: { type: "string", default: ours },
        etcd: { type: "string", default: "etcd" },
        kubernetes: { type: "boolean", default: false },
        rounds: { type: "string", default: "3" },
        seconds: { type: "string", default: "60" },
        "no-warm": { type: "boolean", default: false },
        // Another name of --no-warm: the idle period is measured on warm members.
        "no-idle": { type: "boolean", default: false },
      },
    });
    const load = values.kubernetes ? nodeLeaseLoad : ordinaryLoad;
    const options = {
      load,
      rounds: positive("--rounds", values.rounds),
      seconds: positive("--seconds", values.seconds),
      measuresWarm: !values["no-warm"] && !values["no-idle"],
    };

    const { fresh, warm } = await runDays({ ours: values.exec, etcd: values.etcd }, options);

    console.log(comparisonTable("after the start, per member", summaryOf(fresh, load.writeName)));
    if (options.measuresWarm) console.log(`\n${comparisonTable("warm, per member", summaryOf(warm, load.writeName))}`);
    console.log(`\n${countsTable(options.measuresWarm ? warm : fresh)}`);
  });
}
