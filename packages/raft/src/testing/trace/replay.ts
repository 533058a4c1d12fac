// Replays a trace file: runs every case, and compares its output with the expected output.

import { confChangeTrace } from "./conf-change-trace.ts";
import { interactionTrace } from "./interaction-trace.ts";
import { quorumTrace } from "./quorum-trace.ts";
import { parseTraceFile, type TraceCase } from "./trace-file.ts";

/** A trace case, with its actual output and whether that matched the expected output. */
export interface ReplayedCase extends TraceCase {
  actual: string;
  passed: boolean;
}

/** Runs every case of a trace file, of whatever kind it is. If a case throws, the error becomes its output. */
export function replayTrace(text: string): ReplayedCase[] {
  const cases = parseTraceFile(text);
  const run = runnerFor(cases);
  return cases.map((of) => {
    const actual = trimEnd(printOf(run, of));
    return { ...of, actual, passed: actual === trimEnd(of.expected) };
  });
}

function runnerFor(cases: readonly TraceCase[]): (of: TraceCase) => string {
  const commands = new Set(cases.map(({ command }) => command));
  if (commands.has("committed") || commands.has("vote")) return quorumTrace;
  if (commands.has("simple") || commands.has("enter-joint") || commands.has("leave-joint")) return confChangeTrace();
  return interactionTrace();
}

function printOf(run: (of: TraceCase) => string, of: TraceCase): string {
  try {
    return run(of);
  } catch (error) {
    return `thrown: ${error instanceof Error ? error.message : String(error)}`;
  }
}

/** Removes trailing whitespace from each line, and trailing blank lines, so that comparisons ignore them. */
function trimEnd(text: string): string {
  return text.replace(/[ \t]+$/gm, "").replace(/\n+$/, "");
}

/** Maximum number of removed lines, and of added lines, that a diff shows. */
const maxShown = 20;

/** Returns a diff of a case's expected and actual output, with up to two lines of context before it. */
export function diffOf({ expected, actual }: ReplayedCase): string {
  const wanted = trimEnd(expected).split("\n");
  const got = actual.split("\n");
  let start = 0;
  while (start < wanted.length && start < got.length && wanted[start] === got[start]) start++;
  let tail = 0;
  while (tail < Math.min(wanted.length, got.length) - start && wanted.at(-1 - tail) === got.at(-1 - tail)) tail++;
  return [
    ...wanted.slice(Math.max(0, start - 2), start).map((line) => `  ${line}`),
    ...shown("-", wanted.slice(start, wanted.length - tail)),
    ...shown("+", got.slice(start, got.length - tail)),
  ].join("\n");
}

function shown(sign: string, lines: readonly string[]): string[] {
  const first = lines.slice(0, maxShown).map((line) => `${sign} ${line}`);
  return lines.length > maxShown ? [...first, `${sign} (${lines.length - maxShown} more lines)`] : first;
}
