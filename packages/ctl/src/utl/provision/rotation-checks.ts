/**
 * Checks which CAs the running members really use, by connecting to both of their ports. It needs no report from them,
 * so it works with every release.
 */
import type { Credentials, ProbeResult } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { caBundle, readCa } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { type CaKind, caKinds, type Member, membersOf } from "./cluster-record.ts";
import { clientUrlOf, peerUrlOf } from "./hosts.ts";
import { memberListIn, probeCredentials, strangersIn } from "./member-probes.ts";

/**
 * How every port must treat certificates of the new and old CAs before the next rotation step. Each value implies the
 * earlier ones.
 */
export type Expectation = "accepts new" | "presents new" | "rejects old";

/** The delay before failed probes are repeated. A member checks for changed certificate files at most once a second. */
const reloadDelayMs = 1100;

interface Check {
  readonly session: UtlSession;
  readonly draft: ClusterDraft;
  readonly expectation: Expectation;
}

/**
 * Returns one line for each port that does not meet the expectation, and for each member of the cluster that is missing
 * from the cluster record.
 */
export async function findRotationProblems(check: Check): Promise<string[]> {
  const problems = await checkAllPorts(check);
  if (problems.length === 0) return [];

  await check.session.shell.sleep(reloadDelayMs);
  return checkAllPorts(check);
}

async function checkAllPorts(check: Check): Promise<string[]> {
  const ports = membersOf(check.draft.record).flatMap((member) => caKinds.map((kind) => ({ member, kind })));
  const problems = await Promise.all(ports.map((port) => checkPort(check, port)));
  return [...new Set(problems.flat())];
}

async function checkPort(
  { session, draft, expectation }: Check,
  { member, kind }: { member: Member; kind: CaKind },
): Promise<string[]> {
  const oldCa = readCa(draft, { kind, generation: draft.record.generation });
  const newCa = readCa(draft, { kind, generation: draft.record.generation + 1 });
  const origin = kind === "peer" ? peerUrlOf(member) : clientUrlOf(member);
  const url = `${origin}/${kind === "peer" ? "members" : "version"}`;
  const ca = expectation === "accepts new" ? caBundle(draft, kind) : newCa.cert;
  const probeWith = async (issuer: Credentials): Promise<ProbeResult> =>
    session.provisioning.probe({ url, ca, ...(await probeCredentials(draft, issuer)) });
  const port = `${member.name} at ${origin}`;

  const withNew = await probeWith(newCa);
  if (!withNew.ok)
    return [
      withNew.isClosed
        ? `${port} does not accept certificates of the new CA`
        : `${port} failed the check: ${withNew.error}`,
    ];

  if (expectation === "rejects old") {
    const withOld = await probeWith(oldCa);
    if (withOld.ok) return [`${port} still accepts certificates of the old CA`];
    if (!withOld.isClosed) return [`${port} failed the check: ${withOld.error}`];
  }

  return kind === "peer" ? checkMemberList(draft, { port, result: withNew }) : [];
}

/**
 * Returns a line for each cluster member that is missing from `cluster.json`. Such a member would get no new files, so
 * the rotation would lock it out.
 */
function checkMemberList(draft: ClusterDraft, { port, result }: { port: string; result: ProbeResult }): string[] {
  const listed = memberListIn(result);
  if (listed === undefined) return [`${port} has no member list: wait until it has joined the cluster`];

  return strangersIn(draft, listed).map(
    (name) =>
      `the cluster has a member ${goQuote(name)} that ${draft.shown()} lacks: remove it, or add it with "etcdutl init"`,
  );
}
