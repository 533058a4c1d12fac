/**
 * The parts of a server that differ with `--journal-url`: its member runs on PostgreSQL, and it has no peer listeners.
 */

import { openSha256, PostgresJournal } from "../../adapters/index.ts";
import type { JournalConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";
import { type FullMember, startJournalMember } from "../../features/index.ts";
import type { JournalStart } from "../../features/journal/index.ts";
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

/** The database and the settings of a journal server that is embedded or simulated. */
export type JournalPlace = Pick<JournalStart, "database" | "embedded">;

interface JournalServerParts extends Pick<JournalStart, "onFatal"> {
  readonly ports: FullMemberPorts;
  readonly options: MemberOptions;
  readonly place: JournalPlace | undefined;
}

/** Starts a member on the configured journal. `end` reports that the server must be started again. */
export async function startOnJournal(
  { url, ...settings }: JournalConfig,
  { ports, options, place, onFatal }: JournalServerParts,
): Promise<{ member: FullMember; end: { ended: Promise<"restart">; isEnding: boolean } }> {
  let onStale: (() => void) | undefined;
  const ended = new Promise<"restart">((resolve) => {
    // An archive may already have the lost log indexes, and would miss the entries that reuse them.
    if (ports.backup !== undefined) return;

    onStale = () => {
      end.isEnding = true;
      resolve("restart");
    };
  });
  const end = { ended, isEnding: false };

  const database = place?.database ?? new PostgresJournal(url, ports);
  const start = { ...settings, ...place, database, openDigest: openSha256, onFatal, onStale };
  return { member: await startJournalMember(ports, options, start), end };
}
