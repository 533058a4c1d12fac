/** Runs command lines of the real `etcdutl` on a simulated machine, so that printed advice can be pasted. */
import { ExitError, type Shell } from "@etcd-ts/ctl";
import { runEtcdutl } from "@etcd-ts/ctl/testing";
import { chooseInDirectory, isArchiveUrl, pruneArchive, restoreArchive, setArchiveDefault } from "@etcd-ts/server/node";
import type { Machine } from "../operations/machine.ts";
import type { OperationsWorld } from "../operations/operations-world.ts";
import { toolPortsOf } from "../operations/recover-tool.ts";

type Files = Parameters<typeof runEtcdutl>[1];
type Tools = Parameters<typeof runEtcdutl>[2];

/** The output of a command, and its error message if it has failed. */
export interface Outcome {
  readonly output: string;
  readonly error?: string;
}

/** Runs `etcdutl` with these arguments. The caller advances the clock. */
export async function etcdutlOn(world: OperationsWorld, machine: Machine, words: readonly string[]): Promise<Outcome> {
  const ports = toolPortsOf(world, machine);
  const withPorts = <Source>(source: Source) => ({ ...source, ports });
  let output = "";
  const print: Shell["out"] = (piece) => {
    output += Buffer.from(piece).toString();
  };

  // These are incomplete: a command that uses a missing part fails.
  const shell: Partial<Shell> = { words, env: {}, out: print, err: print, elapsedMs: () => world.clock.nowMs() };
  const files: Partial<Files> = { chooseHistory: (dataDir, choice) => chooseInDirectory(dataDir, choice, ports) };
  const archives: Partial<Tools["archives"]> = {
    isUrl: isArchiveUrl,
    restore: (source, member) => restoreArchive(withPorts(source), member),
    setDefault: (source) => setArchiveDefault(withPorts(source)),
    prune: (source, options) => pruneArchive(withPorts(source), options),
  };

  world.note(`${machine.name}$ etcdutl ${words.join(" ")}`);
  try {
    await runEtcdutl(shell as Shell, files as Files, { archives } as Tools);
    world.note(`> ${output}`);
    return { output };
  } catch (error) {
    if (!(error instanceof ExitError)) throw error;
    world.note(`> ${output}Error: ${error.message}`);
    return { output, error: error.message };
  }
}
