/** Chooses the command that a quarantined member suggests to its operator. */
import type { StatusResponse } from "./protocol.ts";
import { type DecisionWait, etcdutlCommand, type Quarantine } from "./quarantine.ts";

/** The causes of a quarantine after which the data may be the best to recover from. */
const leftBehindCodes: readonly string[] = ["reverted-holder", "generation", "fenced"];
/** The causes after which the data is worth recovering from only if no other member is left. */
const lastResortCodes: readonly string[] = ["diverged", "reverted"];

/** The server that waits for its operator. */
export interface AdviceParts {
  readonly absoluteDataDir: string;
  /** Requests the status of the peers in `--join`; undefined without that flag. */
  readonly survey: (() => Promise<StatusResponse[]>) | undefined;
}

/**
 * Returns the command to suggest: normally `rejoin`. It is a dry run of `recover-quorum` if there may be no cluster to rejoin, and the
 * data may be the best that is left.
 */
export async function adviceFor(
  { code, loses }: Quarantine,
  { absoluteDataDir, survey }: AdviceParts,
): ReturnType<DecisionWait["nextStep"]> {
  const rejoin = { command: etcdutlCommand("rejoin", absoluteDataDir), loses };
  const isLastResort = lastResortCodes.includes(code);
  if (survey === undefined || !(isLastResort || leftBehindCodes.includes(code))) return rejoin;

  const peers = await survey();
  if (peers.some(({ status }) => (isLastResort ? status?.state === "member" : status?.isLeader))) return rejoin;
  return { command: `${etcdutlCommand("recover-quorum", absoluteDataDir)} --dry-run`, loses: "" };
}
