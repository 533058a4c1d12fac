// `process-append-thread IDs…` and `process-apply-thread IDs…`: each processes one queued storage message per node.

import type { Message } from "../../../message.ts";
import { nodeIds } from "../arguments.ts";
import { describeMessage } from "../describe.ts";
import type { TraceEnvironment } from "../environment.ts";
import type { TraceNode } from "../trace-node.ts";
import type { Command } from "./command.ts";
import { forEachNode } from "./process-ready.ts";

/** Runs the trace command `process-append-thread IDs…`, which performs one queued log write on each of the nodes. */
export const processAppendThread: Command = (environment, of) => {
  return forEachNode(environment, nodeIds(of.args), { heading: "processing append thread", run: processAppendOf });
};

/**
 * Runs the trace command `process-apply-thread IDs…`, which applies one queued batch of entries on each of the nodes.
 */
export const processApplyThread: Command = (environment, of) => {
  return forEachNode(environment, nodeIds(of.args), { heading: "processing apply thread", run: processApplyOf });
};

/** Performs the oldest log write in the node's append queue. */
export function processAppendOf(environment: TraceEnvironment, node: TraceNode): string | undefined {
  const work = node.appendWork.shift();
  if (work === undefined) {
    environment.output.write("no append work to perform");
    return undefined;
  }
  announce(environment, work);
  const { term, vote, commit, entries, snapshot } = work;
  const error = node.append({ hardState: { term, vote, commit }, entries, snapshot });
  if (error === undefined) respond(environment, work);
  return error;
}

/** Applies the oldest batch of entries in the node's apply queue. */
export function processApplyOf(environment: TraceEnvironment, node: TraceNode): string | undefined {
  const work = node.applyWork.shift();
  if (work === undefined) {
    environment.output.write("no apply work to perform");
    return undefined;
  }
  announce(environment, work);
  node.apply(work.entries);
  respond(environment, work);
  return undefined;
}

function announce({ output }: TraceEnvironment, work: Message): void {
  output.write(`Processing:\n${describeMessage({ ...work, responses: [] })}\n`);
}

function respond({ output, messages }: TraceEnvironment, { responses }: Message): void {
  output.write("Responses:\n");
  for (const response of responses) output.write(`${describeMessage(response)}\n`);
  messages.push(...responses);
}
