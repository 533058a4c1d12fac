/** Chooses the command that a quarantined member suggests to its operator. */
import { parseInitialCluster } from "../../state/membership/index.ts";
import type { StatusResponse } from "./protocol.ts";
import { type DecisionWait, etcdutlCommand, type Quarantine } from "./quarantine.ts";

/** The causes of a quarantine after which the data may be the best to recover from. */
const leftBehindCodes: readonly string[] = ["reverted-holder", "generation", "fenced", "abandoned"];
/** The causes after which the data is worth recovering from only if no other member is left. */
const lastResortCodes: readonly string[] = ["diverged", "reverted"];
/** The causes for which a witness has the evidence. */
const witnessCodes: readonly string[] = ["reverted-holder", "fenced", "abandoned"];

/** The server that waits for its operator. */
export interface AdviceParts {
  readonly absoluteDataDir: string;
  /** The URLs of `--join`; undefined without that flag. */
  readonly joinUrls: readonly string[] | undefined;
  readonly initialCluster: string;
  /** Requests the status of the peers at `urls`. */
  survey(urls: readonly string[]): Promise<StatusResponse[]>;
}

/**
 * Returns the command to suggest: normally `rejoin`. It is a dry run of `recover-quorum` if there may be no cluster to rejoin, and the
 * data may be the best that is left.
 */
export async function adviceFor(
  { code, loses }: Quarantine,
  { absoluteDataDir, joinUrls, initialCluster, survey }: AdviceParts,
): ReturnType<DecisionWait["nextStep"]> {
  const rejoin = { command: etcdutlCommand("rejoin", absoluteDataDir), loses };
  const isLastResort = lastResortCodes.includes(code);
  if (!isLastResort && !leftBehindCodes.includes(code)) return rejoin;

  // `--initial-cluster` may be outdated, so rely on it only if the dry run would find a running cluster in the witness.
  if (joinUrls === undefined && !witnessCodes.includes(code)) return rejoin;

  const peers = await survey(joinUrls ?? peerUrlsOf(initialCluster));
  if (peers.some(({ status }) => (isLastResort ? status?.state === "member" : status?.isLeader))) return rejoin;
  return { command: `${etcdutlCommand("recover-quorum", absoluteDataDir)} --dry-run`, loses: "" };
}

function peerUrlsOf(initialCluster: string): string[] {
  const parsed = parseInitialCluster(initialCluster);
  return parsed.ok ? [...parsed.value.values()].flat().map(({ text }) => text) : [];
}
