/** `etcdctl doctor`: checks whether a cluster is safe, and says what to do if it is not. */
import { formatGoDuration } from "@etcd-ts/proto";
import {
  bareDiagnosis,
  certificateWarningMsDefault,
  checkNames,
  type Diagnosis,
  diagnoseEndpoints,
  findSplit,
} from "@etcd-ts/server";
import { type Command, durationFlag, listFlag, switchFlag } from "../../cli/index.ts";
import { ExitError, usageError } from "../../ports/index.ts";
import { helpTitles } from "../help-titles.ts";
import type { Session } from "../session.ts";
import { accessOf } from "./access-of.ts";
import { diagnosisLines } from "./diagnosis-lines.ts";
import { examineEndpoints, NoExaminationError } from "./examine-cluster.ts";
import { withOwnCertificates } from "./own-certificates.ts";

/** The exit code for each result, as defined for Nagios plugins. */
const exitCodeOf = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

/** Defines the command `etcdctl doctor`. */
export const doctorCommand: Command<Session> = {
  use: "doctor",
  short: "Checks whether the cluster is safe, and prints a command for each problem",
  long: `Checks all members of the cluster, and that a log entry commits through each endpoint. It changes no data, and needs no quorum.
With authentication enabled, run it as a user with the role root.

The checks are: ${checkNames.join(", ")}.

The exit code is 0 if the cluster is healthy, 1 for warnings, 2 for a critical problem, and 3 if no problem was found but some
checks could not run, as on Go etcd. The security check changes the exit code only with --require-security.`,
  group: helpTitles.cluster,
  flags: [
    listFlag("skip", "checks to leave out; a cluster that is split or commits no write is reported in any case"),
    switchFlag("allow-unchecked", "exit with 0 instead of 3 if no problem was found but some checks could not run"),
    switchFlag(
      "require-security",
      "count the findings of the security check as warnings, instead of printing them as notes",
    ),
    durationFlag("cert-expiry-warning", "how long before its expiry a certificate is reported", {
      preset: formatGoDuration(certificateWarningMsDefault),
    }),
  ],
  argumentCount: 0,
  async run(session) {
    const { flags } = session;
    const skipped = flags.list("skip").map((name) => name.trim());
    const unknown = skipped.find((name) => !checkNames.some((known) => known === name));
    if (unknown !== undefined) throw usageError(`unknown check "${unknown}": use ${checkNames.join(", ")}`);

    const diagnosis = await withOwnCertificates(session, await diagnoseCluster(session, skipped));
    session.show({ simple: () => diagnosisLines(diagnosis), json: () => JSON.stringify(diagnosis) });

    const isAllowed = diagnosis.status === "unknown" && diagnosis.unchecked.length > 0 && flags.isOn("allow-unchecked");
    if (diagnosis.status !== "ok" && !isAllowed) throw new ExitError(exitCodeOf[diagnosis.status]);
  },
};

async function diagnoseCluster(session: Session, skipped: readonly string[]): Promise<Diagnosis> {
  const certificateWarningMs = session.flags.durationMs("cert-expiry-warning");
  const requiresSecurity = session.flags.isOn("require-security");
  const access = await accessOf(session);

  try {
    const first = await examineEndpoints(session);
    // Confirm an apparent split brain with a second examination, because a leader change during the first examination
    // also shows two leaders.
    const results = findSplit(first) === undefined ? first : await examineEndpoints(session);
    return diagnoseEndpoints(results, { skipped, certificateWarningMs, requiresSecurity, access });
  } catch (error) {
    if (!(error instanceof NoExaminationError)) throw error;
    return bareDiagnosis(error.status, error.message);
  }
}
