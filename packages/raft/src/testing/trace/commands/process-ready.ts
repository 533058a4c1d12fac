// `process-ready IDs…`: takes a node's Ready, prints it, performs the work, and advances the node.

import { isStorageThread, MessageType } from "../../../message.ts";
import { nodeIds } from "../arguments.ts";
import { describeReady } from "../describe.ts";
import type { TraceEnvironment } from "../environment.ts";
import type { TraceNode } from "../trace-node.ts";
import type { Command } from "./command.ts";

const nothing = { term: 0, vote: 0n, commit: 0 };

/**
 * Runs the trace command `process-ready IDs…`, which processes the Ready of each node. With several nodes, each one's
 * output gets a heading.
 */
export const processReady: Command = (environment, of) => {
  return forEachNode(environment, nodeIds(of.args), { heading: "handling Ready", run: processReadyOf });
};

/** A task to run on each of several nodes, and the heading to print above its output. */
export interface PerNode {
  heading: string;
  run: (environment: TraceEnvironment, node: TraceNode) => string | undefined;
}

/** Calls `of.run` for each node, and returns the first error. With several nodes, each node's output gets a heading. */
export function forEachNode(environment: TraceEnvironment, ids: readonly number[], of: PerNode): string | undefined {
  for (const id of ids) {
    const node = environment.node(id);
    const error = ids.length > 1 ? underHeading(environment, node, of) : of.run(environment, node);
    if (error !== undefined) return error;
  }
  return undefined;
}

/** Calls `of.run` for one node, and indents its output under a heading. */
export function underHeading(environment: TraceEnvironment, node: TraceNode, of: PerNode): string | undefined {
  environment.output.write(`> ${node.id} ${of.heading}\n`);
  return environment.output.indented(() => of.run(environment, node));
}

/** Processes the Ready of one node. */
export function processReadyOf(environment: TraceEnvironment, node: TraceNode): string | undefined {
  const ready = node.raw.ready();
  environment.output.write(describeReady(ready));
  if (!node.config.asyncStorageWrites) {
    const { hardState = nothing, entries, snapshot } = ready;
    const error = node.append({ hardState, entries, snapshot });
    if (error !== undefined) return error;
    node.apply(ready.committedEntries);
  }
  for (const message of ready.messages) {
    if (!isStorageThread(message.to)) environment.messages.push(message);
    else if (message.type === MessageType.storageAppend) node.appendWork.push(message);
    else node.applyWork.push(message);
  }
  if (!node.config.asyncStorageWrites) node.raw.advance(ready);
  return undefined;
}
