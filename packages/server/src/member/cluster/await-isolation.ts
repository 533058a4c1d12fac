/** Decides when a starting member stops waiting for its publication, and serves clients in isolation (`isolation.ts`). */
import type { Member } from "../member.ts";

/**
 * Calls `onIsolated` once the member has entered isolation: after three election timeouts without a leader, or when it has a leader but
 * its writes are paused. Returns a function that ends the wait.
 */
export function awaitIsolation(member: Member, onIsolated: () => void): () => void {
  const { leaders, isolation } = member.cluster;
  let isOver = false;

  const attempt = (options?: { isPaused: boolean }) => {
    if (isOver || !isolation.begin(options)) return;
    isOver = true;
    onIsolated();
  };

  const stopWatching = leaders.onMissing(() => attempt());
  if (member.writePause !== undefined)
    member.events.ticked.subscribe(() => {
      if (member.writePause !== undefined && member.leaderId !== 0n) attempt({ isPaused: true });
    });

  return () => {
    isOver = true;
    stopWatching();
  };
}
