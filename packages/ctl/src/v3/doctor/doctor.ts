/** `etcdctl doctor`: checks whether a cluster is safe, and says what to do if it is not. */
import { formatGoDuration } from "@etcd-ts/proto";
import { certificateWarningMsDefault, checkNames, type Diagnosis, diagnose } from "@etcd-ts/server";
import type { Command } from "../../cli/index.ts";
import { ExitError, exitCodes } from "../../ports/index.ts";
import { switchFlag } from "../flag.ts";
import { helpTitles } from "../help-titles.ts";
import type { Session } from "../session.ts";
import { examineCluster, NoExaminationError } from "./examine-cluster.ts";

/** The exit codes of a Nagios plugin. */
const exitCodeOf = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

/** Describes `etcdctl doctor` and runs it. */
export const doctorCommand: Command<Session> = {
  use: "doctor",
  short: "Checks whether the cluster is safe, and prints a command for each problem",
  long: `Checks all members of the cluster, and changes nothing. With authentication enabled, run it as a user with the role root.

The checks are: ${checkNames.join(", ")}.

The exit code is 0 if the cluster is healthy, 1 for warnings, 2 for a critical problem, and 3 if no problem was found but some
checks could not run, as on Go etcd.`,
  group: helpTitles.cluster,
  flags: [
    { name: "skip", kind: "stringSlice", preset: "", usage: "checks to leave out" },
    switchFlag("allow-unchecked", "exit with 0 instead of 3 if no problem was found but some checks could not run"),
    {
      name: "cert-expiry-warning",
      kind: "duration",
      preset: formatGoDuration(certificateWarningMsDefault),
      usage: "how long before its expiry a certificate is reported",
    },
  ],
  argumentCount: 0,
  async run(session) {
    const { flags } = session;
    const skipped = flags.list("skip").map((name) => name.trim());
    const unknown = skipped.find((name) => !checkNames.some((known) => known === name));
    if (unknown !== undefined)
      throw new ExitError(exitCodes.badArgs, `unknown check "${unknown}": use ${checkNames.join(", ")}`);
    let diagnosis: Diagnosis;
    try {
      const options = { skipped, certificateWarningMs: flags.durationMs("cert-expiry-warning") };
      diagnosis = diagnose(await examineCluster(session), options);
    } catch (error) {
      if (!(error instanceof NoExaminationError)) throw error;
      const { status, message: summary } = error;
      diagnosis = { status, summary, failuresTolerated: 0, findings: [], unchecked: [], notes: [] };
    }
    session.show({ simple: () => linesOf(diagnosis).map(printable), json: () => JSON.stringify(diagnosis) });
    const isAllowed = diagnosis.status === "unknown" && diagnosis.unchecked.length > 0 && flags.isOn("allow-unchecked");
    if (diagnosis.status !== "ok" && !isAllowed) throw new ExitError(exitCodeOf[diagnosis.status]);
  },
};

function linesOf({ status, summary, findings, unchecked, notes }: Diagnosis): string[] {
  const remarks = [
    ...unchecked.map(({ check, members }) => `not fully checked: ${check} of ${members.join(", ")}`),
    ...(unchecked.length > 0 ? ["A full check needs etcd-ts 1.1 or later on the member, and the role root."] : []),
    ...notes.map((note) => `note: ${note}`),
  ];
  return [
    `${status.toUpperCase()}: ${summary}`,
    ...findings.flatMap(({ severity, check, message, commands }) => [
      "",
      `${severity} (${check}): ${message}`,
      ...commands.map((command) => `    ${command}`),
    ]),
    ...(remarks.length > 0 ? ["", ...remarks] : []),
  ];
}

/** Names and errors come from the members, and must not move the cursor or forge a line. */
function printable(line: string): string {
  return `${line.replace(/\p{Cc}/gu, " ")}\n`;
}
