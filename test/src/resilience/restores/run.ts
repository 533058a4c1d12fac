/**
 * Restores real members from copies that tar, rsync and restic have made of their machines. A check is named after its
 * cell of the matrix, as in `rsync-3-running-join-backup-all`. `--sample` runs one cell for each tool.
 */
import { defineSuite } from "../../harness/index.ts";
import { type Cell, restoreMachines } from "./restore-machines.ts";

const sample = [
  "tar-1-running-static-plain-all",
  "rsync-3-stopped-join-plain-all",
  "restic-3-running-static-plain-all",
];

/** Runs the restores suite, and returns the exit code. */
export const main = defineSuite({
  name: "restores",
  checks: () =>
    cells().map((cell) => {
      const name = nameOf(cell);
      return { name, needs: [cell.tool], isInSample: sample.includes(name), run: (run) => restoreMachines(cell, run) };
    }),
});

function cells(): Cell[] {
  const tools = ["tar", "rsync", "restic"] as const;
  const first = { isStopped: false, joins: false, hasBackup: false, restoresAll: false };
  let all: Cell[] = tools.flatMap((tool) => [1, 2, 3].map((size) => ({ ...first, tool, size })));

  for (const switched of ["isStopped", "joins", "hasBackup", "restoresAll"] as const)
    all = all.flatMap((cell) => [cell, { ...cell, [switched]: true }]);
  return all.filter(({ size, restoresAll }) => size > 1 || restoresAll);
}

function nameOf({ tool, size, isStopped, joins, hasBackup, restoresAll }: Cell): string {
  const cluster = `${joins ? "join" : "static"}-${hasBackup ? "backup" : "plain"}`;
  return `${tool}-${size}-${isStopped ? "stopped" : "running"}-${cluster}-${restoresAll ? "all" : "one"}`;
}
