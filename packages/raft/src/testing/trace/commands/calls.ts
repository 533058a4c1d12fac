// The trace commands that each call one `RawNode` method on one node.

import { argumentValue, firstNodeId, nodeIds, parseBool, parseCount } from "../arguments.ts";
import type { TraceEnvironment } from "../environment.ts";
import type { TraceCase } from "../trace-file.ts";
import type { Command } from "./command.ts";

/** Runs the trace command `campaign ID`, which makes a node start an election. */
export const campaign: Command = (environment, of) => {
  environment.node(firstNodeId(of)).raw.campaign();
  return undefined;
};

/** Runs the command `forget-leader ID`. */
export const forgetLeader: Command = (environment, of) => {
  environment.node(firstNodeId(of)).raw.forgetLeader();
  return undefined;
};

/** Runs the command `transfer-leadership from=A to=B`. */
export const transferLeadership: Command = (environment, of) => {
  const from = environment.node(parseCount(argumentValue(of, "from")));
  from.raw.transferLeader(environment.node(parseCount(argumentValue(of, "to"))).id);
  return undefined;
};

/** Runs the trace command `report-unreachable A B`, which reports to node A that node B is unreachable. */
export const reportUnreachable: Command = (environment, of) => {
  const [on, reported, ...more] = nodeIds(of.args);
  if (on === undefined || reported === undefined || more.length > 0) {
    return "must specify exactly two node indexes: node on which to report, and reported node";
  }
  environment.node(on).raw.reportUnreachable(environment.node(reported).id);
  return undefined;
};

/**
 * Runs the trace command `report-snapshot A B ok=true|false`, which reports to node A whether its snapshot reached node
 * B.
 */
export const reportSnapshot: Command = (environment, of) => {
  const [on, reported] = nodeIds(of.args);
  if (on === undefined || reported === undefined) throw new SyntaxError(`expected two nodes: ${of.directive}`);
  environment.node(on).raw.reportSnapshot(BigInt(reported), parseBool(argumentValue(of, "ok")));
  return undefined;
};

/** Runs the trace command `read-index ID text`, which requests a read index on node ID with the text as its context. */
export const readIndex: Command = (environment, of) => {
  environment.node(firstNodeId(of)).raw.readIndex(new TextEncoder().encode(of.args[1]?.key ?? ""));
  return undefined;
};

/** Runs the trace command `tick-election ID`, which ticks a node for one election timeout. */
export const tickElection: Command = (environment, of) => {
  return ticks(environment, of, environment.node(firstNodeId(of)).config.electionTick);
};

/** Runs the trace command `tick-heartbeat ID`, which ticks a node for one heartbeat interval. */
export const tickHeartbeat: Command = (environment, of) => {
  return ticks(environment, of, environment.node(firstNodeId(of)).config.heartbeatTick);
};

function ticks(environment: TraceEnvironment, of: TraceCase, count: number): undefined {
  const { raw } = environment.node(firstNodeId(of));
  for (let i = 0; i < count; i++) raw.tick();
}

/**
 * Runs the trace command `set-randomized-election-timeout ID timeout=T`, which fixes a node's election timeout at T
 * ticks.
 */
export const setElectionTimeout: Command = (environment, of) => {
  environment.node(firstNodeId(of)).raw.pinElectionTimeout(parseCount(argumentValue(of, "timeout")));
  return undefined;
};
