/**
 * The parts of a server that differ with `--journal-url`: its member runs on PostgreSQL, and it has no peer listeners.
 */

import { openSha256, PostgresJournal } from "../../adapters/index.ts";
import type { JournalConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";
import { type FullMember, startJournalMember } from "../../features/index.ts";
import type { MemberOptions } from "../../member/index.ts";
import type { PeerSide } from "../peer/peer-server.ts";

/** A stub `PeerSide` for a server that opens no peer port. */
export const noPeers: PeerSide = {
  client: { ask: () => Promise.reject(new Error("a journal server has no peer connections")) },
  openNetwork: () => {
    throw new Error("a journal server has no peer network");
  },
  reaches: () => false,
  stats: undefined,
  showPages: () => {},
  close: async () => {},
};

/** Starts a member on the configured journal. */
export async function startOnJournal(
  { url, ...settings }: JournalConfig,
  {
    ports,
    options,
    onFatal,
  }: { readonly ports: FullMemberPorts; readonly options: MemberOptions; onFatal(error: Error): void },
): Promise<FullMember> {
  const database = new PostgresJournal(url, ports);
  return startJournalMember(ports, options, { ...settings, database, openDigest: openSha256, onFatal });
}
