/**
 * Compares our etcdctl with the real one, command by command: the same command lines against two fresh servers of the
 * same kind. Times, sizes, hashes, ports, Raft counters and lease IDs are masked, because they differ between runs. All
 * other output must be the same, and so must the exit code. Log lines, warnings, and the help and version lines that
 * only our etcdctl has are removed.
 */
import { runProgram, ServerProcess } from "../../harness/index.ts";
import { type OwnStep, ownEtcdctlSteps } from "./own-etcdctl-steps.ts";
import { runCommand } from "./run-command.ts";

const stepTimeoutMs = 20_000;
const silenceMs = 300;
/** Both servers advertise this peer URL, so that both clusters have the same IDs. */
const peerUrl = "http://127.0.0.1:9";

/**
 * The cluster and member IDs, in decimal and hexadecimal. They are derived from the peer URL, so they are not masked.
 * All other IDs are random.
 */
const knownIds = ["14965690091421844185", "cfb0cfd8b5c842d9", "15924974678803371007", "dd00e018a32a53ff"];
const isKnown = `(?!${knownIds.join("|")})`;

const masks: readonly (readonly [RegExp, string])[] = [
  [new RegExp(`\\b${isKnown}[0-9a-f]{13,16}\\b`, "g"), "<id>"],
  [new RegExp(`("(?:ID|id|Lease|lease)" ?: ?)${isKnown}\\d+`, "g"), "$1<id>"],
  // Masks the Raft term in a hex-encoded protobuf header, where it follows the member ID and the revision.
  [/(?<=d985a1ae8bfbb3d8cf01(?:18[0-9a-f]{2})?)200\d/g, "<term>"],
  [/"key":"b2ZmaWNl[^"]*"/g, '"key":"<office>"'],
  [/(?<=2f2f3132372e302e302e313a)(3\d){4,5}/g, "<port>"],
  [/(?<=, )\d{7,10}(?=, \d+$)/gm, "<hash>"],
  [/(?<=\u2502 +)\d{7,10}(?= \u2502)/g, "<hash>"],
  [/(?<=true, false, )\d+, \d+, \d+/g, "<counters>"],
  [/(?<=true +\u2502 +false \u2502 +)\d+ \u2502 +\d+ \u2502 +\d+/g, "<counters>"],
  [/\b\d+%/g, "<share>"],
  [/\u2500+/g, "\u2500"],
  [/ +(?=.*\u2502)/g, " "],
  // Help lines of the commands that only our etcdctl has.
  [/^ {2}(diff|export|history|import|ls|replica|rollback|top) .*\n/gm, ""],
  // Help lines of the `get` flags that only our etcdctl has. They widen the flag column, so the next mask collapses its
  // padding.
  [/^ {6}--(backup-key-file|decode|format|from|nested|show-secrets|timeline|yaml) .*\n/gm, ""],
  [/^( +(?:-\w, )?--[\w-]+(?: \w+)?) {2,}/gm, "$1  "],
  [/^.*shadowed by corresponding.*\n/gm, ""],
  [/127\.0\.0\.1:\d+/g, "<endpoint>"],
  [/\b[\d.]+(?:[\u00b5mn]?s)\b(?! \(default)/g, "<time>"],
  [/"(raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|hash|raft_term|raftTerm|ttl)":\d+/g, '"$1":<n>'],
  // Go's `endpoint status -w fields` prints the term a second time.
  [/(?<="RaftIndex" : \d+\n)"RaftTerm" : \d+\n/g, ""],
  [/"(RaftTerm|RaftIndex|RaftAppliedIndex|DBSize|DBSizeInUse|Hash|TTL)" : \d+/g, '"$1" : <n>'],
  [/remaining\(\d+s\)|remaining\(<time>\)/g, "remaining(<n>)"],
  [/^\{"level".*\n/gm, ""],
  [/^Warning: ignored \d+ extra argument.*\n/gm, ""],
  [/^.*\bWARN(ING)?\b.*\n/gm, ""],
  [/\b\d+(\.\d)? [kM]B\b/g, "<size>"],
  [/^etcd-ts version: .*\n/gm, ""],
];

/** The output and exit status of one command line. */
interface Shown {
  readonly step: OwnStep;
  readonly text: string;
}

/**
 * Compares two etcdctl programs, each on its own server started from `binary`. Returns the step count and the
 * differences.
 */
export async function compareEtcdctl(
  binary: string,
  programs: { readonly ours: readonly string[]; readonly real: readonly string[] },
): Promise<{ readonly count: number; readonly differences: string[] }> {
  const [program = "", ...before] = programs.real;
  const { stdout: version } = await runProgram(program, [...before, "version"]);
  const isOlder = !/version: 3\.[7-9]/.test(version);
  const steps = ownEtcdctlSteps.filter(({ since37 }) => !isOlder || since37 === undefined);
  const [ours, real] = await Promise.all(
    [programs.ours, programs.real].map((one) => showAll({ binary, program: one, steps, isOlder })),
  );
  const differences = steps.flatMap((step, at) => {
    const one = ours?.[at]?.text;
    const other = real?.[at]?.text;
    if (one === other) return [];
    const line = typeof step.args === "string" ? step.args : step.args.map((arg) => JSON.stringify(arg)).join(" ");
    return [`etcdctl ${line}\n--- real\n${other}\n--- ours\n${one}\n---`];
  });
  return { count: steps.length, differences };
}

const api3 = { ...process.env, ETCDCTL_API: "3" };

async function showAll(options: {
  readonly binary: string;
  readonly program: readonly string[];
  readonly steps: readonly OwnStep[];
  readonly isOlder: boolean;
}): Promise<Shown[]> {
  const names = ["--initial-advertise-peer-urls", peerUrl, "--initial-cluster", `n1=${peerUrl}`];
  // With an older etcdctl, make the server respond as 3.4. etcdctl 3.4 drops the fields that it does not know from
  // protobuf output, such as the header's leader, whereas 3.7 and ours keep them.
  const env = options.isOlder ? { ETCD_COMPAT: "3.4" } : {};
  const server = await ServerProcess.start({ binary: options.binary, flags: names, env });
  const saved = new Map<string, string>();
  const shown: Shown[] = [];
  try {
    for (const step of options.steps) {
      const words = typeof step.args === "string" ? step.args.split(" ") : step.args;
      const args = words.map((word) => word.replace(/^\$(\w+)$/, (_, name: string) => saved.get(name) ?? "0"));
      const text = await runStep(step, [...options.program, "--endpoints", server.endpoint, ...args]);
      const found = step.save?.match.exec(text)?.[1];
      if (step.save !== undefined && found !== undefined) saved.set(step.save.name, found);
      shown.push({ step, text: maskText(text) });
    }
  } finally {
    await server.stop();
  }
  return shown;
}

/** Runs a command line. Returns its stdout (in hex if it is binary), stderr and exit status as one string. */
async function runStep({ env, stdin: input = "", untilLines }: OwnStep, command: readonly string[]): Promise<string> {
  const options = { env: { ...api3, ...env }, input, untilLines, silenceMs, timeout: stepTimeoutMs };
  const { stdout, stderr, exit = "interrupted" } = await runCommand(command, options);
  const isText = stdout.every((byte) => byte >= 0x20 || byte === 0x0a || byte === 0x09);
  return `${stdout.toString(isText ? "utf8" : "hex")}\n${stderr}${exit}`;
}

function maskText(text: string): string {
  return masks.reduce((masked, [pattern, replacement]) => masked.replace(pattern, replacement), text);
}
