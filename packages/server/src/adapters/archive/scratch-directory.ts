/** A temporary folder for a restored copy of the data, which must not outlive the command. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Runs `use` with a new private folder in `parent`, or in the system's temporary folder. Removes it afterwards, also on
 * a signal.
 */
export async function withScratchDirectory<Result>(
  parent: string | undefined,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  const path = mkdtempSync(join(parent ?? tmpdir(), "etcd-archive-"));
  const remove = () => {
    for (const signal of signals) process.off(signal, onSignal);
    process.off("exit", remove);
    rmSync(path, { recursive: true, force: true });
  };

  const onSignal = (signal: NodeJS.Signals) => {
    remove();
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };

  for (const signal of signals) process.on(signal, onSignal);
  process.on("exit", remove);
  return await use(path).finally(remove);
}
