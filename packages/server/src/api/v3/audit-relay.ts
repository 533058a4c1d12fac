/**
 * Searches the audit logs of all servers on a journal, through the journal. A client cannot do that itself: an embedded
 * server may have no port, and no server needs to advertise a URL that leads to it.
 */
import { decodeText, inspectpb } from "@etcd-ts/proto";
import type { Member, PeerRelay } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { AuditSearch } from "./audit.ts";

const searchPath = "/audit/changes";

/** The server that searches, and its link to the others. */
export interface RelaySearchParts {
  readonly member: Pick<Member, "memberId" | "membership" | "lifetime">;
  readonly relay: PeerRelay;
  /** Searches this server's own log; undefined if it has none. */
  readonly searchOwn: AuditSearch | undefined;
}

/** Starts to serve the searches of other servers, and returns a search that covers all running servers. */
export function relaySearch({ member, relay, searchOwn = async () => ({}) }: RelaySearchParts): AuditSearch {
  const { FindChangesRequest, FindChangesResponse } = inspectpb;

  relay.serve(({ path, body }) => {
    if (path !== searchPath) return undefined;
    return searchOwn({ ...FindChangesRequest.decode(body), isWanted: () => !member.lifetime.isOver }).then((found) => ({
      status: 200,
      headers: {},
      body: FindChangesResponse.encode(FindChangesResponse.create(found)),
    }));
  });

  const ask = async (id: bigint, request: Parameters<AuditSearch>[0]) => {
    // A large log takes longer than the relay's timeout, so wait for as long as the client and the server are there.
    const isAwaited = () => request.isWanted() && member.membership.member(id) !== undefined;
    const message = { method: "POST", path: searchPath, body: FindChangesRequest.encode(request) } as const;

    const { status, body } = await relay.request(id, message, isAwaited);
    if (status !== 200) throw new Error(status === 404 ? "it runs an older release" : decodeText(body));
    return FindChangesResponse.decode(body);
  };

  return async (request) => {
    const found: inspectpb.AuditedChange[][] = [];
    const warnings: string[] = [];
    const searches = member.membership.members.map(async ({ id, name }) => {
      // Embedded servers all have the same name by default.
      const title = `member ${name} (${formatId(id)})`;
      try {
        const { searched, changes = [] } = await (id === member.memberId ? searchOwn(request) : ask(id, request));
        if (searched) found.push(changes);
        else warnings.push(`${title} does not write an audit log to a file`);
      } catch (error) {
        warnings.push(`failed to search the audit log of ${title}: ${(error as Error).message}`);
      }
    });

    await Promise.all(searches);
    return { searched: found.length > 0, changes: found.flat(), coversCluster: true, warnings };
  };
}
