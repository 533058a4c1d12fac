/**
 * Distinguishes a clone from a moved disk, before a member that starts at a new address contacts the peers in its
 * member list.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Clock, PeerClient } from "../../ports/index.ts";
import { hasSameItems, type Participant, type PeerStatus, surveyPeers } from "./protocol.ts";
import { QuarantineError } from "./quarantine.ts";
import { copyQuarantine } from "./wait-causes.ts";
import type { Waiting } from "./waiting.ts";

/** A starting member with its advertised URLs, its stored member list, and the URLs of `--join`. */
export interface Move {
  readonly self: Participant;
  readonly clusterId: string;
  readonly members: readonly Participant[];
  readonly listed: readonly string[];
}

const pollMs = 1_000;

/** Returns whether a status comes from another process with this member's ID: a copy of its data directory. */
export function isCopyOf({ self }: PeerStatus, own: { id: string; peerUrls: readonly string[] }): boolean {
  return self?.id === own.id && !hasSameItems(self.peerUrls, own.peerUrls);
}

/** Returns whether a server has none of the addresses that the member list records for its member. */
export function hasMoved(recorded: readonly string[], advertised: readonly string[]): boolean {
  return !sharesAddress(recorded, advertised);
}

/**
 * Checks a member that starts at a new address. Rejects with a `QuarantineError` if the member is still running at its old
 * address. Waits while its old peers are running and `--join` leads to none of them, because that is what a member of a cloned
 * cluster sees when its original happens to be down.
 */
export async function checkMove(
  { client, clock, waiting }: { readonly client: PeerClient; readonly clock: Clock; readonly waiting: Waiting },
  { self, clusterId, members, listed }: Move,
): Promise<void> {
  const recorded = members.find(({ id }) => id === self.id)?.peerUrls;
  if (recorded === undefined || members.length === 1 || !hasMoved(recorded, self.peerUrls)) return;

  const oldUrls = members.flatMap(({ peerUrls }) => peerUrls);
  const newUrls = listed.filter((url) => !self.peerUrls.includes(url));
  const survey = async (urls: readonly string[]) => {
    const responses = await surveyPeers(client, { urls, requester: {} });
    return responses.flatMap(({ status }) => (status?.clusterId === clusterId ? status : []));
  };

  for (let isWaiting = false; ; isWaiting = true) {
    const oldPeers = await survey(oldUrls);
    if (oldPeers.some((status) => isCopyOf(status, self)))
      throw new QuarantineError(copyQuarantine(`member ${self.id} is running at ${recorded.join(",")}`));

    if (newUrls.length === 0 || sharesAddress(newUrls, oldUrls)) return;
    if (oldPeers.length === 0 && !isWaiting) return;
    if (sharesAddress(advertisedBy(await survey(newUrls)), advertisedBy(oldPeers))) return waiting.clear();

    const reason =
      "this member has a new address, and --join leads to no running member of its cluster: " +
      `if it has moved, add ${oldUrls.join(",")} to --join; if it is a clone, delete its data directory, or stop it ` +
      "and make it a test cluster with etcdutl recover --as-copy (recover-quorum --drill)";
    await waiting.set({ code: "unlisted-cluster", reason, command: "", loses: "" });
    await waitMs(clock, pollMs);
  }
}

function advertisedBy(statuses: readonly PeerStatus[]): string[] {
  return statuses.flatMap(({ self }) => self?.peerUrls ?? []);
}

/** Returns whether two URL lists share an address. It ignores the scheme, because enabling TLS does not change the address. */
function sharesAddress(left: readonly string[], right: readonly string[]): boolean {
  const addressOf = (url: string) => url.replace(/^\w+:/, "");
  return left.some((url) => right.map(addressOf).includes(addressOf(url)));
}
