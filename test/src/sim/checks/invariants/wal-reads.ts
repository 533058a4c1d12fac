/**
 * Checks what a member's WAL would hand to a lagging follower or to the backup, whether or not one asks. Few schedules
 * make a member lead while a follower needs exactly the entries that it once overwrote, or replaced by a snapshot.
 */
import type { Entry } from "@etcd-ts/raft";
import type { MemberPorts } from "@etcd-ts/server";
import { CommittedCursor, type DurableLog, type FakeDisk, memberPaths, WalFeed } from "@etcd-ts/server/testing";
import type { ObservedMember } from "./observed-member.ts";
import type { RaftHistory } from "./raft-history.ts";

/** The number of entries that a follower takes at a time in the different passes. Larger steps skip some. */
const steps = [1, 7];

/** Reads a copy of the member's WAL as it is now, and compares each entry with the committed one. */
export async function checkWalReads(observed: ObservedMember, disk: FakeDisk, history: RaftHistory): Promise<void> {
  const dir = memberPaths(observed.member.options).wal;
  const copy = frozenCopyOf(disk, dir);
  const durable = observed.disk.copy();
  const { commit } = history;
  const complain = (text: string) => history.contradict(`the WAL of ${observed.name} ${text}`);

  for (const step of steps) {
    const feed = new WalFeed(new CommittedCursor(copy.disk, dir), async () => {});
    const lastIndex = Math.max(durable.last.index, commit);

    for (let next = Math.max(1, copy.firstIndex); next <= lastIndex; next += step) {
      const request = { to: 0n, next, match: next - 1, isProbing: false };
      const reason = feed.find(request) === undefined ? await feed.load(next) : undefined;
      const found = feed.find(request);

      if (found === undefined && isOwed(durable, next)) return complain(`does not yield entry ${next}: ${reason}`);
      if (found === undefined && next > durable.snapshot.index) break;
      if (found === undefined) continue;

      const fault = faultOf({ next, prevTerm: found.prevTerm, entry: found.entries[found.from] }, history);
      if (fault !== undefined) return complain(fault);
    }
  }
}

/** Returns whether a restart would apply this entry from the WAL, so that a follower can get it too. */
function isOwed({ snapshot, hardState }: DurableLog, index: number): boolean {
  return index > snapshot.index + 1 && index <= hardState.commit;
}

function faultOf(
  { next, prevTerm, entry }: { next: number; prevTerm: number; entry: Entry | undefined },
  history: RaftHistory,
): string | undefined {
  if (entry?.index !== next) return `yields entry ${entry?.index} for ${next}`;
  if (next > history.commit) return `yields entry ${next}, which is not committed`;
  if (entry.term !== (history.termAt(next) ?? entry.term))
    return `yields entry ${next} of term ${entry.term}, not the committed one`;
  if (prevTerm !== (history.termAt(next - 1) ?? prevTerm))
    return `yields the wrong term ${prevTerm} before entry ${next}`;

  history.checkContent(entry);
  return undefined;
}

/** Returns a disk with the present segments, whose reads take no time and meet no fault, and their first index. */
function frozenCopyOf(disk: FakeDisk, dir: string): { disk: MemberPorts["disk"]; firstIndex: number } {
  const names = [...(disk.durableEntries(dir)?.keys() ?? [])]
    .filter((name) => name.endsWith(".wal") && disk.nodeAt(`${dir}/${name}`) !== undefined)
    .sort();
  const files = new Map(names.map((name) => [`${dir}/${name}`, disk.contents(`${dir}/${name}`)]));

  const open = async (path: string) => {
    const bytes = files.get(path)!;
    const read = async (into: Uint8Array, position: number) => {
      const part = bytes.subarray(position, position + into.length);
      into.set(part);
      return part.length;
    };
    return { path, read, sizeBytes: async () => bytes.length, close: async () => {} };
  };

  const reader = { open, stat: async () => ({}), readdir: async () => names };
  return {
    disk: reader as unknown as MemberPorts["disk"],
    firstIndex: Number.parseInt(names[0]?.slice(17, 33) ?? "0", 16),
  };
}
