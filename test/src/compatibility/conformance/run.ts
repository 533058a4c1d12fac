/**
 * `npm run suite -- conformance`: replays, prints and records the responses of Go etcd. `README.md` lists the
 * arguments.
 */
import { defineSuite } from "../../harness/index.ts";
import { dialects } from "./http/scenario.ts";
import { record, show } from "./recorder.ts";
import { skippedTags } from "./recordings.ts";
import { grpcChecks, httpChecks } from "./replay-checks.ts";

const setNames = ["grpc", "http", ...dialects];

const replay = defineSuite({
  name: "conformance",
  options: { exec: "", strict: false, "skip-tags": skippedTags.join() },
  allowPositionals: true,
  usage: `[show|record] [${setNames.join("|")}]…`,
  // Replaying is mostly waiting, but on two cores a higher concurrency delays responses so much that remaining TTLs no
  // longer match the recordings.
  concurrency: 4,
  checks({ options, positionals }) {
    const unknown = positionals.find((name) => !setNames.includes(name));
    if (unknown !== undefined) throw new Error(`"${unknown}" is not one of show, record, ${setNames.join(", ")}`);

    // A binary given with `--exec` implements only one HTTP dialect, so by default only the gRPC recordings are
    // replayed on it.
    const binary = options.exec || undefined;
    const defaultSets = binary === undefined ? setNames : ["grpc"];
    const sets = positionals.length > 0 ? positionals : defaultSets;
    const chosenDialects = dialects.filter((dialect) => sets.includes("http") || sets.includes(dialect));

    const replayOptions = { binary, isStrict: options.strict, skipTags: options["skip-tags"].split(",") };
    return [
      ...(sets.includes("grpc") ? grpcChecks(replayOptions) : []),
      ...(chosenDialects.length > 0 ? httpChecks(chosenDialects.toReversed(), replayOptions) : []),
    ];
  },
});

/** Runs the command line and returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  if (args[0] === "show") return show(args.slice(1));
  return args[0] === "record" ? record(args.slice(1)) : replay(args);
}
