// The trace commands that print the state of nodes.

import { firstNodeId } from "../arguments.ts";
import { roleNames } from "../describe.ts";
import { formatProgress } from "../membership-text.ts";
import type { Command } from "./command.ts";

/** Runs the command `raft-state`, which prints each node's own view of its role. */
export const raftState: Command = ({ nodes, output }) => {
  for (const { raw } of nodes) {
    const { id, role, term, leader, confState } = raw.status();
    const votes = confState.voters.includes(id) || confState.votersOutgoing.includes(id);
    output.write(`${id}: ${roleNames[role]} (${votes ? "Voter" : "Non-Voter"}) Term:${term} Lead:${leader}\n`);
  }
  return undefined;
};

/** Runs the command `status ID`, which prints a leader's view of its followers. */
export const status: Command = (environment, of) => {
  environment.output.write(formatProgress(environment.node(firstNodeId(of)).raw.status().progress));
  return undefined;
};

/** Runs the command `log-level NAME`. */
export const logLevel: Command = ({ output }, of) => output.setLevel(of.args[0]?.key ?? "");
