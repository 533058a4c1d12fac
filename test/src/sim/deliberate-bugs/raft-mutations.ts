/** Deliberate bugs in how members handle Raft messages and forwarded proposals. See mutations.ts. */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { Member, MemberPorts, PeerNetwork, PeerReceiver } from "@etcd-ts/server";
import { forwardTypes } from "@etcd-ts/server/testing";
import { forwarding } from "../host/forwarding.ts";

/** Hooks that observe each Raft message that a member sends or receives, and may inject other messages. */
interface Interference {
  sending?(message: Message, receive: (message: Message) => void): void;
  receiving?(message: Message, send: (message: Message) => void): void;
}

/** Returns ports whose network tampers with Raft messages. */
export function withNetwork(ports: MemberPorts, { sending, receiving }: Interference): MemberPorts {
  return {
    ...ports,
    openNetwork: (self) => {
      const network = ports.openNetwork(self);
      let receiver: PeerReceiver | undefined;
      const later = (message: Message) => void ports.clock.setTimer(0, () => receiver?.onMessages([message]));
      return forwarding<PeerNetwork>(network, {
        start: (target: PeerReceiver) => {
          receiver = target;
          const onMessages = (messages: readonly Message[]) => {
            target.onMessages(messages);
            for (const message of messages) receiving?.(message, (reply) => network.send(reply));
          };
          network.start(forwarding(target, { onMessages }));
        },
        send: (message: Message) => {
          network.send(message);
          sending?.(message, later);
        },
      });
    },
  };
}

/**
 * A deliberate bug: the leader counts entries as acknowledged as soon as it has sent them, and so responds before they
 * are committed.
 */
export const acknowledgedBySending: Interference = {
  sending: (message, receive) => {
    const { type, to, from, index, entries } = message;
    if (type !== MessageType.app || entries.length === 0) return;
    const acknowledgement = { type: MessageType.appResp, to: from, from: to, index: index + entries.length };
    receive({ ...message, entries: [], commit: 0, logTerm: 0, ...acknowledgement });
  },
};

/** A deliberate bug: the member grants every vote request, as if it had lost its persisted vote. */
export const votingForAll: Interference = {
  receiving: (message, send) => {
    const { type, to, from } = message;
    const response = type === MessageType.vote ? MessageType.voteResp : MessageType.preVoteResp;
    if (type !== MessageType.vote && type !== MessageType.preVote) return;
    send({ ...message, type: response, to: from, from: to, logTerm: 0, index: 0, reject: false });
  },
};

/**
 * A deliberate bug that makes a member resend its pending proposals as soon as it learns of a new leader, although the
 * originals may still commit.
 */
export function repeatWithoutProof({ log, events }: Member): void {
  const { replicatedLog } = log;
  const propose = replicatedLog.propose.bind(replicatedLog);
  const repeats: (() => void)[] = [];

  replicatedLog.propose = (batch, term, submission) => {
    const result = propose(batch, term, submission && { ...submission, repeat() {} });
    if (result === "accepted") repeats.push(() => submission?.repeat());
    return result;
  };
  events.leaderElected.subscribe(() => {
    for (const repeat of repeats.splice(0)) repeat();
  });
}

/**
 * Returns a deliberate bug in which the leader treats every forwarded proposal as part of a new session, and so detects
 * no duplicates.
 */
export function forgettingForwards(): Interference {
  let session = 0n;
  return {
    receiving: (message) => {
      if (message.type === forwardTypes.forward) message.vote = ++session;
    },
  };
}

/** Returns a deliberate bug in which the leader appends proposals that were forwarded to it in an earlier term. */
export function ignoringForwardTerms(): Interference {
  let ledTerm = 0;
  return {
    sending: ({ type, term }) => {
      if (type === MessageType.app) ledTerm = term;
    },
    receiving: (message) => {
      if (message.type === forwardTypes.forward) message.logTerm = ledTerm;
    },
  };
}
