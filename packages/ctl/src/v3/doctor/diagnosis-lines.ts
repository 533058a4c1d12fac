/** The text that `etcdctl doctor` prints. */
import { type Diagnosis, describeHistory } from "@etcd-ts/server";

/**
 * Returns the lines of a diagnosis, each with its line feed: the verdict, the findings, the members and the remarks.
 */
export function diagnosisLines(diagnosis: Diagnosis): string[] {
  const { status, summary, findings, members, unchecked, notes, histories = [] } = diagnosis;
  const hasQuorumFault = findings.some(({ check, severity }) => check === "quorum" && severity === "critical");
  const remarks = [
    ...members.map(memberLine),
    ...unchecked.map(({ check, members }) => `not fully checked: ${check} of ${members.join(", ")}`),
    ...(unchecked.length > 0 && !hasQuorumFault
      ? ["A full check needs the current release of etcd-ts on the member, and the role root."]
      : []),
    ...notes.map((note) => `note: ${note}`),
  ];

  const lines = [
    `${status.toUpperCase()}: ${summary}`,
    ...histories.map((one) => `timeline ${describeHistory(one)}`),
    ...findingLines(findings),
  ];
  if (remarks.length > 0) lines.push("", ...remarks);
  return lines.map(printable);
}

/**
 * Yields the lines of the findings. Each suggested command appears once, because some fail when they are repeated. An
 * alternative is a shell comment, so that pasting all lines does not run it.
 */
function* findingLines(findings: Diagnosis["findings"]): Iterable<string> {
  const printed = new Set<string>();

  for (const { severity, check, message, advice, alternatives = [] } of findings) {
    yield "";
    yield `${severity} (${check}): ${message}`;

    for (const { command, loses } of advice) {
      if (printed.has(command)) continue;
      printed.add(command);
      yield loses === "" ? "    # Loses no data:" : `    # Can lose ${loses}:`;
      yield `    ${command}`;
    }

    for (const { command, loses } of alternatives) {
      yield loses === "" ? "    # Or instead, which loses no data:" : `    # Or instead, which can lose ${loses}:`;
      yield `    # ${command}`;
    }
  }
}

function memberLine({ name, id, role, version, ownVersion, generation }: Diagnosis["members"][number]): string {
  const facts = [
    role,
    ownVersion && `etcd-ts ${ownVersion}`,
    version && `etcd ${version}`,
    generation && `generation ${generation}`,
  ];
  return `member ${name} (${id}): ${facts.filter(Boolean).join(", ")}`;
}

/**
 * Replaces control characters with spaces, so that names and errors from the members cannot move the cursor or forge a
 * line.
 */
function printable(line: string): string {
  return `${line.replace(/\p{Cc}/gu, " ")}\n`;
}
