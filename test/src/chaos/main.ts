/**
 * `npm run chaos [-- --minutes N] [--seed N] [--only NAME,…] [--times N] [--arena namespaces|simulated] [--exec|--beside "BINARY FLAG…"]`:
 * rounds of faults on clusters of real processes, each round with a fresh cluster, until the time is over; at least one. Ends with the
 * failover times, or with what was wrong. With `--exec` the members are another server's: then what is wrong is told, and the rounds go on,
 * because the yardstick is wanted. With `--beside` two of the three founders are that server, and what happens is another
 * (`mixed-episodes.ts`). `--maintenance` runs `maintenance-episodes.ts` instead of faults.
 */
import { numberOption, parseOptions, textOption } from "../harness/index.ts";
import { openArena } from "./arena.ts";
import { castOf } from "./cast.ts";
import { type Measured, summaryOf } from "./outages.ts";
import { printResult, runRound } from "./round.ts";
import type { OtherServer } from "./stage.ts";

/** Runs what the arguments ask for; answers the exit code. */
export async function main(args: readonly string[], print: (line: string) => void): Promise<number> {
  const options = parseOptions(args, ["minutes", "seed", "only", "times", "arena", "exec", "beside", "maintenance"]);
  const seed = numberOption(options, "seed", Date.now() % 1_000_000);
  const endMs = performance.now() + numberOption(options, "minutes", 0) * 60_000;
  const only = textOption(options, "only", "")
    .split(",")
    .filter((name) => name !== "");
  const times = numberOption(options, "times", 1);
  const exec = otherServer(textOption(options, "exec", ""));
  const besides = textOption(options, "beside", "");
  const isMaintenance = options["maintenance"] !== undefined;
  const cast = castOf({ exec, beside: otherServer(besides), isMaintenance, times });
  const measured: Measured[] = [];
  const arena = openArena(textOption(options, "arena", "simulated"));
  for (let round = seed; round === seed || performance.now() < endMs; round++) {
    print(`round with seed ${round}, network ${arena.kind}`);
    const result = await runRound({ arena, seed: round, only, cast, print });
    measured.push(...result.measured);
    printResult(result, print);
    const { complaints } = result;
    if (complaints.length === 0 || exec !== undefined) continue;
    const again = `${besides === "" ? "" : ` --beside "${besides}"`}${isMaintenance ? " --maintenance" : ""}`;
    print(`${complaints.length} complaints; the same faults again with: npm run chaos -- --seed ${round}${again}`);
    return 1;
  }
  for (const line of summaryOf(measured)) print(line);
  return 0;
}

function otherServer(command: string): OtherServer | undefined {
  const [binary = "", ...flags] = command.split(" ");
  return binary === "" ? undefined : { binary, flags };
}
