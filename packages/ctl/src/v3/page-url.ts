/** Builds the URLs of the HTTP endpoints that a member serves in addition to gRPC, such as `/metrics`. */
import type { Session } from "./session.ts";

/**
 * Returns the URL of an HTTP page at an endpoint. An endpoint without a scheme gets `https` if the flags ask for TLS.
 */
export async function pageUrl(session: Session, endpoint: string, path: string): Promise<string> {
  const { cert, cacert, insecureSkipVerify, isInsecure } = await session.cluster();
  const isSecure = cert !== "" || cacert !== "" || insecureSkipVerify || !isInsecure;
  const scheme = endpoint.includes("://") ? "" : isSecure ? "https://" : "http://";

  // Drop the endpoint's own path, as the client does.
  return `${scheme}${endpoint}`.replace(/^(\w+:\/\/[^/?#]*).*/, "$1") + path;
}
