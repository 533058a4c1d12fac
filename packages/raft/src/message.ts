// Messages between nodes, and between a node and the components that write and apply its log. One flat shape for every
// type keeps the objects monomorphic; fields a type does not use hold their zero value. Numbers are raftpb's (etcd's
// raft.proto).

import { type Entry, noBytes, type Snapshot } from "./types.ts";

/** Every message type; the numbers are raftpb's. */
export const MessageType = {
  hup: 0,
  beat: 1,
  prop: 2,
  app: 3,
  appResp: 4,
  vote: 5,
  voteResp: 6,
  snap: 7,
  heartbeat: 8,
  heartbeatResp: 9,
  unreachable: 10,
  snapStatus: 11,
  checkQuorum: 12,
  transferLeader: 13,
  timeoutNow: 14,
  readIndex: 15,
  readIndexResp: 16,
  preVote: 17,
  preVoteResp: 18,
  storageAppend: 19,
  storageAppendResp: 20,
  storageApply: 21,
  storageApplyResp: 22,
  forgetLeader: 23,
} as const;
/** One of the values of `MessageType`. */
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/** One Raft message. It must not be modified once it has been sent or passed to `step`. */
export interface Message {
  type: MessageType;
  to: bigint;
  from: bigint;
  term: number;
  logTerm: number;
  index: number;
  entries: Entry[];
  commit: number;
  vote: bigint;
  snapshot: Snapshot | undefined;
  reject: boolean;
  rejectHint: number;
  context: Uint8Array;
  responses: Message[];
}

/**
 * The value of `to` in `storageAppend` messages. It addresses the component that writes this node's log. The name comes
 * from etcd's Raft library; no thread is required.
 */
export const appendThread = 0xffff_ffff_ffff_ffffn;
/**
 * The value of `to` in `storageApply` messages. It addresses the component that applies committed entries on this node.
 */
export const applyThread = 0xffff_ffff_ffff_fffen;

const noEntries: Entry[] = Object.freeze([]) as unknown as Entry[];
const noMessages: Message[] = Object.freeze([]) as unknown as Message[];

/** Returns a message with the given type and recipient, and with every other field set to its zero value. */
export function newMessage(type: MessageType, to: bigint): Message {
  // The fields are in wire order, as the decoders create them, because V8 is faster on objects of one shape.
  return {
    type,
    to,
    from: 0n,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: noEntries,
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: noBytes,
    vote: 0n,
    responses: noMessages,
  };
}

/**
 * Returns a copy of a message with another recipient. Unlike a spread, it keeps the V8 object shape of other messages.
 */
export function readdressed(message: Message, to: bigint): Message {
  const { type, from, term, logTerm, index, entries, commit, snapshot, reject, rejectHint, context, vote, responses } =
    message;
  return {
    type,
    to,
    from,
    term,
    logTerm,
    index,
    entries,
    commit,
    snapshot,
    reject,
    rejectHint,
    context,
    vote,
    responses,
  };
}

/** Returns whether an id is `appendThread` or `applyThread`, and so stands for this node's own storage. */
export function isStorageThread(id: bigint): boolean {
  return id === appendThread || id === applyThread;
}

/** Returns whether messages of this type arise inside a node only and must be refused from the network. */
export function isLocalType(type: MessageType): boolean {
  switch (type) {
    case MessageType.hup:
    case MessageType.beat:
    case MessageType.unreachable:
    case MessageType.snapStatus:
    case MessageType.checkQuorum:
    case MessageType.storageAppend:
    case MessageType.storageAppendResp:
    case MessageType.storageApply:
    case MessageType.storageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Returns whether messages of this type are responses, which are accepted only from members. */
export function isResponseType(type: MessageType): boolean {
  switch (type) {
    case MessageType.appResp:
    case MessageType.voteResp:
    case MessageType.heartbeatResp:
    case MessageType.unreachable:
    case MessageType.readIndexResp:
    case MessageType.preVoteResp:
    case MessageType.storageAppendResp:
    case MessageType.storageApplyResp:
      return true;
    default:
      return false;
  }
}
