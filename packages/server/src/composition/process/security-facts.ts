/** Describes the listeners of a member that other machines can reach, for the `security` check of `etcdctl doctor`. */
import type { doctorpb } from "@etcd-ts/proto";
import { hasAllowlist, haveCommonCa } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { TlsConfig } from "../../ports/index.ts";
import { isSecure } from "../../state/membership/index.ts";

type ListenUrl = ServerConfig["listenPeerUrls"][number];

/** Returns how the client and peer listeners are protected. Metrics listeners serve no keys, and are left out. */
export function securityFacts(config: ServerConfig, isAuthEnabled: boolean): doctorpb.Security {
  const { clientTls, peerTls } = config;
  const peerUrls = config.journal === undefined ? config.listenPeerUrls : [];

  return {
    isAuthEnabled,
    clients: listenersOf([...config.listenClientUrls, ...config.listenClientHttpUrls], clientTls),
    peers: listenersOf(peerUrls, peerTls),
    peersTrustClientCa: !hasAllowlist(peerTls) && haveCommonCa(clientTls.trustedCaFile, peerTls.trustedCaFile),
  };
}

function listenersOf(urls: readonly ListenUrl[], tls: TlsConfig): doctorpb.Listener[] {
  const { clientCertAuth, trustedCaFile } = tls;
  return urls.filter(isBeyondLoopback).map((url) => {
    const hasTls = isSecure(url);
    const verifiesClients = hasTls && (clientCertAuth || trustedCaFile !== "");
    return { hasTls, verifiesClients, trustsSystemCas: verifiesClients && trustedCaFile === "" && hasAllowlist(tls) };
  });
}

/**
 * Returns whether a URL listens on TCP at a non-loopback address. The host is an IP address, `localhost`, or empty for
 * all addresses.
 */
function isBeyondLoopback({ scheme, host }: ListenUrl): boolean {
  return scheme.startsWith("http") && !/^(localhost|(::ffff:)?127\..*|[0:]+1)$/i.test(host);
}
