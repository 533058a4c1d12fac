/** The member list that etcd 2.3 and 3.4 serve on the peer port. */

import { quote } from "../../lib/go-json.ts";
import type { HttpRoute } from "../../ports/index.ts";
import { jsonResponse, refuseMethod } from "../http/index.ts";
import type { ClusterMember, V2Member } from "./v2-member.ts";

/** Returns the route of `/members` on a peer port, which joining members request. */
export function createPeerMembers(member: V2Member): HttpRoute {
  return (request) => {
    if (request.path !== "/members") return undefined;
    const headers = { "X-Etcd-Cluster-Id": member.clusterId.toString(16) };
    const body = `[${member.members().map(formatPeer).join(",")}]\n`;
    return refuseMethod(request.method, ["GET"]) ?? jsonResponse(200, body, headers);
  };
}

/** Formats a member for peers: its ID is a number, and empty fields are omitted. */
function formatPeer({ id, name, peerUrls, clientUrls }: ClusterMember): string {
  const nameField = name === "" ? "" : `,"name":${quote(name)}`;
  const clients = clientUrls.length === 0 ? "" : `,"clientURLs":[${clientUrls.map(quote).join(",")}]`;
  return `{"id":${id},"peerURLs":[${peerUrls.map(quote).join(",")}]${nameField}${clients}}`;
}
