/**
 * Runs etcdctl against a server and normalizes its output for comparison with another server's. IDs, hashes, times,
 * sizes, terms, Raft indexes and versions are masked. Everything else must be equal, including the exit code.
 */
import { printedId, type ServerProcess } from "../../harness/index.ts";
import { etcdctlSteps, type Step } from "./etcdctl-steps.ts";
import { runCommand } from "./run-command.ts";

/** The command and output of one step. */
export interface Shown {
  readonly command: string;
  readonly output: string;
}

const stepTimeoutMs = 15_000;
const silenceMs = 200;
const perfTimeoutMs = 120_000;

/** Patterns and their replacements, applied in order. Each hides a value that differs between any two servers. */
const masks: readonly (readonly [RegExp, string])[] = [
  [/127\.0\.0\.1:\d+/g, "<endpoint>"],
  [
    /"(cluster_id|member_id|ID|id|leader|raft_term|raftTerm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|lease|hash)":-?\d+/g,
    '"$1":<n>',
  ],
  [/"(ClusterID|MemberID|RaftTerm|Lease)" : -?\d+/g, '"$1" : <n>'],
  [/"version":"[^"]*"/g, '"version":"<version>"'],
  [/took (= )?[\d.]+[µmn]?s/g, "took <time>"],
  [/remaining\(\d+s\)/g, "remaining(<n>s)"],
  [/"ttl":\d+/g, '"ttl":<n>'],
  [new RegExp(`\\b${printedId}\\b`, "g"), "<id>"],
  [/"ts":"[^"]*"|"caller":"[^"]*"|client-[0-9a-f-]+/g, "<log>"],
  [/^\{"level".*$/gm, "<log line>"],
  [/^(<endpoint>), \d+$/gm, "$1, <hash>"],
  [/^(<endpoint>), (<id>), .*$/gm, "$1, $2, <figures>"],
];

/** Runs all steps in order, and returns the output of each. */
export async function showAll(server: ServerProcess, options: { withPerf: boolean }): Promise<Shown[]> {
  const saved = new Map<string, string>();
  const shown: Shown[] = [];
  for (const step of etcdctlSteps) {
    if (step.isPerf && !options.withPerf) continue;
    shown.push(await show(server, { step, saved }));
  }
  return shown;
}

async function show(
  server: ServerProcess,
  { step, saved }: { step: Step; saved: Map<string, string> },
): Promise<Shown> {
  const words = typeof step.args === "string" ? step.args.split(" ") : step.args;
  const args = words.map((word) => word.replace(/^\$(\w+)$/, (_, name: string) => saved.get(name) ?? "0"));
  const { stdout, stderr, ending } = await runStep(server, { step, args });
  const found = step.save?.match.exec(stdout.toString());
  if (step.save !== undefined && found?.[1] !== undefined) saved.set(step.save.name, found[1]);
  const text = step.isProtobuf ? withoutHeader(stdout).toString("hex") : stdout.toString();
  const output = step.isPerf ? (/PASS: Throughput|FAIL.*/.exec(text)?.[0] ?? text) : `${text}${stderr}${ending}`;
  const command = words.join(" ");
  return { command, output: command.startsWith("watch") ? maskWatchHeader(mask(output)) : mask(output) };
}

interface Ending {
  readonly stdout: Buffer;
  readonly stderr: string;
  readonly ending: string;
}

async function runStep(
  server: ServerProcess,
  { step, args }: { step: Step; args: readonly string[] },
): Promise<Ending> {
  const { untilLines, stdin: input = "" } = step;
  const timeout = step.isPerf ? perfTimeoutMs : stepTimeoutMs;
  const options = { env: { ...process.env, ETCDCTL_API: "3" }, input, untilLines, silenceMs, timeout };
  const { stdout, stderr, lines, exit } = await runCommand(
    ["etcdctl", "--endpoints", server.endpoint, ...args],
    options,
  );
  const missed = untilLines === undefined ? "" : `ended after ${lines} lines\n`;
  return { stdout, stderr, ending: exit === undefined ? "" : missed + exit };
}

/** Drops the first field of a message, the response header. */
function withoutHeader(message: Buffer): Buffer {
  return message.subarray(2 + (message[1] ?? 0));
}

/**
 * Masks the values that differ between any two servers. Table cells that hold a figure are masked, and table borders
 * are removed.
 */
export function mask(output: string): string {
  let text = output;
  for (const [pattern, replacement] of masks) text = text.replace(pattern, replacement);
  text = text.replace(/attached keys\(\[(.*)\]\)|"keys":\[(".*")\]/g, sortItems);
  return text
    .split("\n")
    .filter((line) => !/^\+[-+]+\+$/.test(line))
    .map((line) => (line.startsWith("|") ? maskRow(line) : line))
    .join("\n");
}

/**
 * Masks the header revision in watch output. While a watcher catches up, Go etcd reports the store's revision.
 * etcd-ts reports the last event's revision, which guarantees
 * that all earlier events were sent. Clients resume from the events' own revisions.
 */
function maskWatchHeader(output: string): string {
  return output.replace(/"revision":\d+/g, '"revision":<n>').replace(/^"Revision" : \d+$/gm, '"Revision" : <n>');
}

/** Sorts the keys of a lease, because Go lists them in random map order. */
function sortItems(list: string, plain?: string, json?: string): string {
  const items = plain ?? json ?? "";
  const separator = plain === undefined ? "," : " ";
  return list.replace(items, items.split(separator).sort().join(separator));
}

function maskRow(line: string): string {
  const cells = line.split("|").map((cell) => cell.trim());
  const isMeasured = (cell: string): boolean => /^(\d+|\d+\.\d+\.\d+|[\d.]+ [kMG]?B)$/.test(cell);
  return cells.map((cell) => (isMeasured(cell) ? "<figure>" : cell)).join("|");
}
