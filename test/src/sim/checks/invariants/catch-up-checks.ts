/**
 * Checks that a leader feeds no new member from its WAL. A restored or imported store has state that its log lacks,
 * which no client of an ordinary schedule would miss.
 */
import { type Message, MessageType, type Storage } from "@etcd-ts/raft";
import type { Complain } from "../bugs.ts";

/** Every member writes the entries of this term by itself. */
const bootstrapTerm = 1;

/** Returns the check of the messages that a member with this in-memory log sends. */
export function checkCatchUps(raftLog: Pick<Storage, "firstIndex">, complain: Complain): (message: Message) => void {
  const snapshotReceivers = new Set<bigint>();

  return ({ type, to, index, logTerm }) => {
    if (type === MessageType.snap) snapshotReceivers.add(to);
    if (type !== MessageType.app || index >= raftLog.firstIndex() - 1 || snapshotReceivers.has(to)) return;
    if (logTerm <= bootstrapTerm) complain(`sends a new member the entries after ${index} from its WAL`);
  };
}
