/** Runs the `console` blocks of a manual page in one shell, and compares what they print with the page. `…` stands for any text within a line. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const binaries = fileURLToPath(new URL("../../../bin", import.meta.url));
const mark = "--- next ---";

/** The section to run (default: the whole page), and the surroundings of the shell. */
export interface PageRun {
  readonly heading?: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Rewrites a command, for example to replace the page's addresses. */
  readonly adapt?: (command: string) => string;
}

/** Runs the examples of a page in `docs/`, and fails unless each prints what the page shows. */
export async function runPage(name: string, { heading, cwd, env, adapt = (same) => same }: PageRun): Promise<void> {
  const page = readFileSync(new URL(`../../../docs/${name}`, import.meta.url), "utf8");
  const text = heading === undefined ? page : page.split(/^## /m).find((section) => section.startsWith(heading));
  const blocks = [...(text ?? "").matchAll(/^```console\n(.*?)^```$/gms)];
  const examples = blocks.flatMap(([, block = ""]) => block.split(/^\$ /m).slice(1));
  assert.ok(examples.length > 0, `${name} has no examples under ${heading}`);
  const commands = examples.map((example) => adapt(example.slice(0, example.indexOf("\n"))));
  const shell = spawn("bash", ["-s"], {
    cwd,
    env: { ...process.env, PATH: `${binaries}:${process.env["PATH"]}`, ...env },
  });
  let printed = "";
  shell.stdout.on("data", (chunk: Buffer) => {
    printed += chunk.toString();
  });
  shell.stdin.end(commands.map((command) => `{ ${command}\n} < /dev/null 2>&1; echo "${mark}"\n`).join(""));
  await once(shell, "close");
  const outputs = printed.split(`${mark}\n`);
  for (const [at, example] of examples.entries()) {
    const shown = example.slice(example.indexOf("\n") + 1).split("…");
    const pattern = shown.map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("[^\\n]*");
    assert.match(outputs[at] ?? "", new RegExp(`^${pattern}$`));
  }
}
