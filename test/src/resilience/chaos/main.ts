/**
 * Runs rounds of faults on real processes, each on a fresh cluster, until `--minutes` have passed. At least one round
 * runs. `--only` selects faults, `--times` repeats them, and `--maintenance` runs `maintenance-episodes.ts` instead.
 *
 * With `--beside "BINARY FLAG…"`, two of the three initial members run that binary, and the faults are those of
 * `mixed-episodes.ts`. With `--exec`, all three members run another binary, and the rounds continue after a violation,
 * because the purpose is to measure that server's failover times for comparison.
 */
import assert from "node:assert/strict";
import { type CheckContext, defineSuite, type OptionValues } from "../../harness/index.ts";
import { openArena } from "./arena.ts";
import { type Cast, castOf } from "./cast.ts";
import { type Measured, summaryOf } from "./outages.ts";
import { printResult, runRound } from "./round.ts";
import type { OtherServer } from "./stage.ts";

const defaults = {
  minutes: 0,
  seed: Date.now() % 1_000_000,
  times: 1,
  arena: "simulated",
  exec: "",
  beside: "",
  maintenance: false,
};
const roundMinutesMax = 20;

/** Runs the chaos suite, and returns the exit code. */
export const main = defineSuite({
  name: "chaos",
  options: defaults,
  checks: ({ options }) => {
    const { minutes, times, maintenance } = options;
    assert.ok(times > 0, "--times must be at least 1");

    const exec = otherServer(options.exec);
    const beside = otherServer(options.beside);
    const cast = castOf({ exec, beside, isMaintenance: maintenance, times });
    return [
      {
        name: "rounds",
        parts: [...cast.episodes.keys()],
        needs: [exec, beside].flatMap((server) => server?.binary ?? []),
        timeoutMs: (minutes + times * roundMinutesMax) * 60_000,
        run: (context) => runRounds(context, { ...options, cast }),
      },
    ];
  },
});

async function runRounds(
  { parts, print }: CheckContext,
  options: OptionValues<typeof defaults> & { readonly cast: Cast },
): Promise<void> {
  const arena = openArena(options.arena);
  const endMs = performance.now() + options.minutes * 60_000;
  const measured: Measured[] = [];
  const failedSeeds: number[] = [];
  let firstComplaint: string | undefined;

  for (let seed = options.seed; seed === options.seed || performance.now() < endMs; seed++) {
    print(`round with seed ${seed}, network ${arena.kind}`);
    const result = await runRound({ arena, seed, only: parts, cast: options.cast, print });
    measured.push(...result.measured);
    printResult(result, print);

    if (result.complaints.length === 0) continue;
    failedSeeds.push(seed);
    firstComplaint ??= result.complaints[0];
    if (options.exec === "") break;
  }

  for (const line of summaryOf(measured)) print(line);
  if (firstComplaint === undefined) return;

  const advice = `to repeat the faults, use the same options with --seed ${failedSeeds.join(" or ")}`;
  throw new Error(`the checkers complained (${advice}): ${firstComplaint}`);
}

function otherServer(command: string): OtherServer | undefined {
  const [binary = "", ...flags] = command.split(" ");
  return binary === "" ? undefined : { binary, flags };
}
