/** Requests text from a machine's peer address, as releases before 2.0 did: a follower may redirect to the leader. */
import { decodeText, encodeText } from "@etcd-ts/proto";
import type { PeerClient } from "../../ports/index.ts";

/** One HTTP request to another member. */
export interface PeerQuery {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly body?: string;
}

/** A peer's response. If the request failed without a response, `status` is 0 and `text` is the reason. */
export interface PeerReply {
  readonly status: number;
  readonly text: string;
}

const redirectsMax = 10;

/** Sends the request, and follows redirects; never rejects. */
export async function requestPeer(client: PeerClient, url: string, request: PeerQuery): Promise<PeerReply> {
  let at = url;
  let path = request.path;
  const body = encodeText(request.body ?? "");
  try {
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      const response = await client.ask(at, { method: request.method, path, body });
      const { location } = response.headers;
      if (response.status !== 307 || location === undefined) {
        return { status: response.status, text: decodeText(response.body) };
      }
      const target = new URL(location, at);
      [at, path] = [target.origin, target.pathname];
    }
    return { status: 0, text: `stopped after ${redirectsMax} redirects` };
  } catch (error) {
    return { status: 0, text: (error as Error).message.trim().replace(/\s+/g, " ") };
  }
}
