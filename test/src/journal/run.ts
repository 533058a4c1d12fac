/** `npm run suite -- journal [chaos|http|checks|grpc…]`: tests the journal on a real PostgreSQL. `README.md` lists the options. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { checkersFail, detectsLoss, survivesFaults } from "../chaos/index.ts";
import { type Check, defineSuite, Program } from "../harness/index.ts";
import { recordingChecks } from "./recording-checks.ts";

const sampledFaults = ["wipe the leader", "promote the standby"];
const roundTimeoutMs = 20 * 60_000;

/** Runs the command line and returns the exit code. */
export const main = defineSuite({
  name: "journal",
  options: { all: false, seed: Date.now() % 1_000_000, faults: "", times: 1 },
  allowPositionals: true,
  concurrency: 3,
  checks({ options, positionals, isSample, fixture }) {
    const recordings = recordingChecks({ isAll: options.all, isSample, fixture });
    const parts = new Map([
      ["chaos", () => chaosChecks({ ...options, isSample })],
      ["http", recordings.http],
      ["checks", testFileChecks],
      ["grpc", recordings.grpc],
    ]);

    const names = [...parts.keys()];
    return (positionals.length > 0 ? positionals : names).flatMap((name) => {
      const checks = parts.get(name);
      if (checks === undefined) throw new Error(`"${name}" is not one of ${names.join(", ")}`);
      return checks();
    });
  },
});

function chaosChecks({
  all,
  seed,
  faults,
  times,
  isSample,
}: {
  all: boolean;
  seed: number;
  faults: string;
  times: number;
  isSample: boolean;
}): Check[] {
  const defaultFaults = isSample ? sampledFaults : [];
  const only = faults === "" ? defaultFaults : faults.split(",");
  const round = (title: string, run: typeof survivesFaults): Check => ({
    name: `chaos with seed ${seed}, ${title}`,
    timeoutMs: roundTimeoutMs * Math.max(1, times),
    run: ({ print }) => run({ seed, times, only, print }),
  });

  return [
    round("synchronous standby", survivesFaults),
    { ...round("asynchronous standby", detectsLoss), isOnDemand: faults !== "" },
    { ...round("a loss that no server saw", checkersFail), isOnDemand: !all },
  ];
}

/** Each `*-check.ts` in this folder is a `node:test` file. */
function testFileChecks(): Check[] {
  const files = readdirSync(import.meta.dirname).filter((name) => name.endsWith("-check.js"));
  return files.map((file) => ({ name: file.replace("-check.js", ""), run: () => runTestFile(file) }));
}

async function runTestFile(file: string): Promise<string> {
  const program = new Program([process.execPath, "--test-reporter=spec", join(import.meta.dirname, file)]);
  const { code, signal } = await program.exited;
  if (code !== 0) throw new Error(`${file} exited with ${signal ?? code}:\n${program.output}`);

  return program.stdout.match(/(?<=ℹ )(pass|skipped) \d+/g)?.join(", ") ?? "";
}
