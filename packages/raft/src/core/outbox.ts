// Queues outgoing messages. A message that grants a vote or acknowledges entries is a promise that must survive a
// crash, so it waits until everything it relies on is durable (Raft thesis, section 3.8). All other messages may be
// sent at once, even before the local disk has the entries that they carry.

import { fail } from "../invariant.ts";
import { type Message, MessageType, readdressed } from "../message.ts";
import { noNode } from "../types.ts";
import type { Raft } from "./raft.ts";

/** Stamps a message with its sender and term, and queues it. */
export function send(raft: Raft, message: Message): void {
  if (message.from === noNode) message.from = raft.id;
  switch (message.type) {
    case MessageType.vote:
    case MessageType.preVote:
      if (message.term === 0) fail(`campaign message of type ${message.type} without a term`);
      break;
    case MessageType.voteResp:
    case MessageType.preVoteResp:
      if (message.term === 0) fail(`vote of type ${message.type} without a term`);
      raft.messagesAfterAppend.push(message);
      return;
    case MessageType.appResp:
      message.term = raft.term;
      raft.messagesAfterAppend.push(message);
      return;
    case MessageType.prop:
    case MessageType.readIndex:
      // Forwarded requests carry no term, so that a leader of any term accepts them.
      message.term = 0;
      break;
    default:
      message.term = raft.term;
  }
  if (message.to === raft.id) fail(`message of type ${message.type} to itself`);
  raft.messages.push(message);
}

/** Sends a copy of a request to the leader. The copy keeps the request's sender, if it has one. */
export function forward(raft: Raft, message: Message): void {
  send(raft, readdressed(message, raft.leader));
}
