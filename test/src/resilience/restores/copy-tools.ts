/** Backs up and restores a directory with the real programs that back up machines. */
import assert from "node:assert/strict";
import { mkdirSync, rmSync } from "node:fs";
import { runProgram } from "../../harness/index.ts";

/** A program that copies the directory `dir` to the unused path `saved`, and back into the emptied `dir`. */
export interface CopyTool {
  save(dir: string, saved: string): Promise<void>;
  load(saved: string, dir: string): Promise<void>;
}

/** The tools by the names of their programs. Each tolerates the exit code for files that changed while it read them. */
export const copyTools: Record<"tar" | "rsync" | "restic", CopyTool> = {
  tar: {
    save: (dir, saved) => run(["tar", "-czf", saved, "-C", dir, "."], 1),
    load: (saved, dir) => run(["tar", "-xzf", saved, "-C", dir]),
  },
  rsync: {
    save: (dir, saved) => run(["rsync", "-aS", `${dir}/`, saved], 24),
    load: (saved, dir) => run(["rsync", "-aS", `${saved}/`, dir]),
  },
  restic: {
    async save(dir, saved) {
      await run([...restic(saved), "init"]);
      await run([...restic(saved), "backup", dir], 3);
    },
    load: (saved) => run([...restic(saved), "restore", "latest", "--target", "/"]),
  },
};

/** Replaces the content of `dir` with a saved copy. */
export function restore(
  tool: CopyTool,
  { saved, dir }: { readonly saved: string; readonly dir: string },
): Promise<void> {
  rmSync(dir, { recursive: true });
  mkdirSync(dir, { mode: 0o700 });
  return tool.load(saved, dir);
}

function restic(repository: string): string[] {
  return ["restic", "--no-cache", "--password-command", "echo test", "--repo", repository];
}

async function run([program, ...args]: readonly string[], tolerated = 0): Promise<void> {
  const { code, stderr } = await runProgram(program!, args, { timeout: 120_000 });
  assert.ok(code === 0 || code === tolerated, `${program} exited with ${code}: ${stderr}`);
}
