// Leadership transfer (Raft thesis, section 3.10): brings the transferee's log up to date, then makes it campaign.
// Proposals are dropped meanwhile. The leader aborts a transfer that takes longer than an election timeout.

import type { Progress } from "../tracker/index.ts";
import { noNode } from "../types.ts";
import { sendTimeoutNow } from "./append-response.ts";
import type { Raft } from "./raft.ts";
import { sendAppend } from "./replication.ts";

/** Starts a leadership transfer to a voter, and aborts a transfer in progress to another node. */
export function takeTransfer(raft: Raft, to: Progress): void {
  if (to.isLearner || raft.transferee === to.id) return;
  raft.transferee = noNode;
  if (to.id === raft.id) return;
  raft.config.logger?.info(`${raft.id} starts to transfer leadership to ${to.id} at term ${raft.term}`);
  raft.electionElapsed = 0;
  raft.transferee = to.id;
  if (to.match === raft.log.lastIndex()) sendTimeoutNow(raft, to.id);
  else sendAppend(raft, to);
}
