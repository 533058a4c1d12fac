/**
 * The child process that runs trials, one at a time. Its arguments are the build's folder and the number of mutants.
 */
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { loadTests } from "./test-registry.ts";
import { type MutantSwitch, noMutant, type Trial, type TrialResult } from "./trial.ts";

const [folder = "", count] = process.argv.slice(2);
const mutantSwitch: MutantSwitch = { active: noMutant, reached: new Uint8Array(Number(count)) };
Object.assign(globalThis, { mutantSwitch });

let failTrial: (error: unknown) => void = () => {};
process.on("uncaughtException", (error) => failTrial(error));
process.on("unhandledRejection", (error) => failTrial(error));
process.on("beforeExit", () => failTrial("the test waits for something that never happens"));
process.on("message", (trial: Trial) => void answer(trial));

async function answer(trial: Trial): Promise<void> {
  const before = process.cpuUsage();
  mutantSwitch.reached.fill(0);
  mutantSwitch.active = trial.mutant;

  // Without the channel, the event loop runs empty if the test hangs.
  process.channel?.unref();
  const outcome = await new Promise<Partial<TrialResult>>((resolve) => {
    failTrial = (error) => resolve({ failure: String(error).slice(0, 300) });
    run(trial).then(resolve, failTrial);
  });
  process.channel?.ref();
  mutantSwitch.active = noMutant;

  const { user, system } = process.cpuUsage(before);
  process.send?.({ ...outcome, cpuMs: (user + system) / 1000 });
}

async function run({ file, index, isMeasured }: Trial): Promise<Partial<TrialResult>> {
  const tests = await loadTests(pathToFileURL(join(folder, file)).href);
  if (index !== undefined) await tests[index]!.run();

  // Node reports an unhandled rejection only at the end of the turn.
  await setImmediate();
  return isMeasured === true ? { titles: tests.map(({ title }) => title), reached: mutantSwitch.reached } : {};
}
