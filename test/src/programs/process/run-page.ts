/**
 * Runs the `console` blocks of a manual page in one shell, and compares what they print with the page. `…` stands for
 * any text within a line.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { binFolder, runProgram } from "../../harness/index.ts";

const mark = "--- next ---";

/** The section to run (default: the whole page), and the shell's working directory and environment. */
export interface PageRun {
  readonly heading?: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Rewrites a command, for example to replace the page's addresses. */
  readonly adapt?: (command: string) => string;
}

/**
 * Runs the examples of a page in `docs/`, and fails unless each prints what the page shows. Returns the number of
 * examples.
 */
export async function runPage(name: string, { heading, cwd, env, adapt = (same) => same }: PageRun): Promise<number> {
  const page = readFileSync(new URL(`../../../../docs/${name}`, import.meta.url), "utf8");
  const text = heading === undefined ? page : page.split(/^## /m).find((section) => section.startsWith(heading));
  const blocks = [...(text ?? "").matchAll(/^```console\n(.*?)^```$/gms)];
  const examples = blocks.flatMap(([, block = ""]) => block.split(/^\$ /m).slice(1));
  assert.ok(examples.length > 0, `${name} has no examples under ${heading}`);
  const commands = examples.map((example) => adapt(example.slice(0, example.indexOf("\n"))));
  const input = commands.map((command) => `{ ${command}\n} < /dev/null 2>&1; echo "${mark}"\n`).join("");
  const { stdout } = await runProgram("bash", ["-s"], {
    cwd,
    env: { ...process.env, PATH: `${binFolder}:${process.env["PATH"]}`, ...env },
    input: `trap 'kill $(jobs -p); wait' EXIT\n${input}`,
    timeout: 300_000,
    killSignal: "SIGTERM",
  });
  const outputs = stdout.split(`${mark}\n`);
  for (const [at, example] of examples.entries())
    assert.match(
      outputs[at] ?? "(not run)",
      patternOf(example.slice(example.indexOf("\n") + 1)),
      `$ ${commands[at]}\n${outputs[at]}`,
    );
  return examples.length;
}

/**
 * Returns a pattern for the output that the page shows. Table padding may differ, because one member ID in 16 is a
 * digit shorter.
 */
function patternOf(shown: string): RegExp {
  const parts = shown
    .split("…")
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&").replace(/(?<=│) +| +(?=│)/g, " +"));
  return new RegExp(`^${parts.join("[^\\n]*")}$`);
}
