/** Creates a `TlsDialer`, the TLS client that members also use, from the TLS flags of a command. */
import { TlsDialer } from "@etcd-ts/wire/node";
import type { PageTls } from "../ports/index.ts";

/** Returns a TlsDialer for the given TLS settings. Throws if one of the certificate or key files is unusable. */
export function openDialer({ cert, key, cacert, serverName = "", insecureSkipVerify }: PageTls): TlsDialer {
  return new TlsDialer({ certFile: cert, keyFile: key, caFile: cacert, serverName, insecureSkipVerify });
}
