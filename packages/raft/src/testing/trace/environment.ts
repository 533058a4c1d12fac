// The environment of one interaction trace: its nodes, their shared message queue, and the output.

import type { Message } from "../../message.ts";
import { isStorageThread } from "../../message.ts";
import type { TraceNode } from "./trace-node.ts";
import { TraceOutput } from "./trace-output.ts";

/** A node whose queued messages are delivered or dropped. */
export interface Recipient {
  id: bigint;
  drop: boolean;
}

/**
 * The nodes, message queue and output of one trace. Nodes are numbered from 1, in the order in which they were added.
 */
export class TraceEnvironment {
  readonly nodes: TraceNode[] = [];
  messages: Message[] = [];
  readonly output = new TraceOutput();

  /** Returns the node with this ID; throws if it was not added. */
  node(id: number | bigint): TraceNode {
    const node = this.nodes[Number(id) - 1];
    if (node === undefined) throw new RangeError(`there is no node ${id}`);
    return node;
  }

  /**
   * Returns whether any queued message of `type` is addressed to the recipient. If `type` is undefined, every type
   * matches.
   */
  hasMessages(recipient: Recipient, type?: number): boolean {
    return this.messages.some((message) => isFor(message, recipient, type));
  }

  /**
   * Removes and returns, in order, the queued messages of `type` for a recipient. If `type` is undefined, every type
   * matches.
   */
  takeMessages(recipient: Recipient, type?: number): Message[] {
    const taken = this.messages.filter((message) => isFor(message, recipient, type));
    this.messages = this.messages.filter((message) => !isFor(message, recipient, type));
    return taken;
  }
}

/**
 * Returns whether a message matches a recipient and a type. If the recipient's messages are to be dropped, its local
 * messages do not match, so that they are never dropped.
 */
function isFor(message: Message, { id, drop }: Recipient, type: number | undefined): boolean {
  const inside = message.from === message.to || isStorageThread(message.from) || isStorageThread(message.to);
  return message.to === id && !(drop && inside) && (type === undefined || message.type === type);
}
