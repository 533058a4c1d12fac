/**
 * Checks that all members admit the same certificates: that they trust the same CAs, and enforce the same revocations.
 */
import type { doctorpb } from "@etcd-ts/proto";
import type { Step } from "./advice.ts";
import type { ClusterView } from "./cluster-view.ts";
import { type Fault, nameOf, namesOf, type Reporting, reporting } from "./finding.ts";

/** One port of one member. */
interface Port {
  readonly member: Reporting;
  readonly trust: doctorpb.Trust;
}

/** The step that finds out which members are right. Members cannot know where the operator keeps the folder. */
const comparison: Step = {
  action: { kind: "shell", words: ["etcdutl", "cert", "check", "DIR"] },
  condition: "etcdutl init made the certificates. Replace DIR with the folder that it wrote",
};
const warning = { check: "certificates", severity: "warning", steps: [comparison] } as const;

/**
 * Finds revocation lists that cannot be loaded or are outdated, and members that differ in their CAs or revocations.
 */
export function* checkTrust({ members }: ClusterView): Iterable<Fault> {
  const ports = reporting(members).flatMap((member) => member.report.trust.map((trust) => ({ member, trust })));
  for (const port of ports) for (const message of listProblems(port)) yield { ...warning, message };

  for (const name of ["client", "peer"]) {
    const verifying = ports.filter(({ trust }) => trust.port === name && trust.caCount > 0);

    const revocations = differences(verifying, (trust) => [trust.revocationDigest, trust.revocationCount]);
    if (revocations !== undefined) {
      const risk = "A revoked certificate still works on some members. Copy the newest list to all of them.";
      yield { ...warning, message: `The revocations on the ${name} port differ: ${revocations}. ${risk}` };
    }

    const cas = differences(verifying, (trust) => [trust.caDigest, trust.caCount]);
    if (cas !== undefined) {
      const risk = "A certificate can work on one member and fail on another. Copy the same CA file to all of them.";
      yield { ...warning, message: `The trusted CAs on the ${name} port differ: ${cas}. ${risk}` };
    }
  }
}

/** Returns whether a member does not report its revocations, although others have some that it must enforce too. */
export function hidesRevocations(report: doctorpb.MemberReport, members: ClusterView["members"]): boolean {
  const isRevoking = (other: Reporting) => other.report.trust.some(({ revocationCount }) => revocationCount > 0);
  return report.trust.length === 0 && reporting(members).some(isRevoking);
}

function* listProblems({ member, trust }: Port): Iterable<string> {
  const { port, crlFile, crlError, memoryError, missingFromCrl } = trust;
  const list = `The revocation list in --${port}-crl-file of ${nameOf(member)}`;

  if (crlError !== "")
    yield `${list} cannot be loaded, so new revocations do not apply and the member cannot restart: ${crlError}`;
  else if (missingFromCrl > 0)
    yield `${list} is outdated: ${crlFile} lacks ${missingFromCrl} of the revocations that the member still enforces.`;

  if (memoryError !== "") yield `${nameOf(member)} cannot store the revocations that it has loaded: ${memoryError}`;
}

/** Describes the groups of members that have the same digest, each with its count. Returns undefined if all agree. */
function differences(
  ports: readonly Port[],
  read: (trust: doctorpb.Trust) => [digest: string, count: number],
): string | undefined {
  const groups = new Map<string, { readonly count: number; readonly members: readonly Reporting[] }>();
  for (const { member, trust } of ports) {
    const [digest, count] = read(trust);
    groups.set(digest, { count, members: [...(groups.get(digest)?.members ?? []), member] });
  }
  if (groups.size <= 1) return undefined;

  const texts = Array.from(groups, ([digest, { count, members }]) => {
    return `${count} on ${namesOf(members)} (digest ${digest.slice(0, 6)})`;
  });
  return texts.join("; ");
}
