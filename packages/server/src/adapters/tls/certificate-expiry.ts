/**
 * Reads the expiry dates of the certificates in a TLS configuration. The files are read again on each call, because
 * listeners also reload them.
 */
import type { X509Certificate } from "node:crypto";
import type { doctorpb } from "@etcd-ts/proto";
import { readCertificates, readKeyPair } from "@etcd-ts/wire/node";
import type { TlsConfig } from "../../ports/index.ts";
import { absolutePath } from "../absolute-path.ts";
import { bundleExpiryMs, chainExpiryMs } from "./describe-certificates.ts";

/**
 * Returns the expiry time of each configured certificate file, with its flag name, to which `prefix` is prepended.
 * The certificates of `--auto-tls` are renewed automatically, and are left out.
 */
export function certificateExpiries(config: TlsConfig, prefix: "" | "peer-"): doctorpb.Certificate[] {
  const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = config;
  let own: readonly X509Certificate[] = [];

  const entry = (flag: string, file: string, read: () => number): doctorpb.Certificate[] => {
    if (file === "") return [];
    try {
      return [{ flag: prefix + flag, file: absolutePath(file), expiresMs: read(), error: "" }];
    } catch (error) {
      return [{ flag: prefix + flag, file: absolutePath(file), expiresMs: 0, error: (error as Error).message }];
    }
  };

  return [
    ...entry("cert-file", certFile, () => {
      own = readKeyPair({ certFile, keyFile }).chain;
      return chainExpiryMs(own);
    }),
    ...entry("client-cert-file", clientCertFile, () =>
      chainExpiryMs(readKeyPair({ certFile: clientCertFile, keyFile: clientKeyFile }).chain),
    ),
    ...entry("trusted-ca-file", trustedCaFile, () => bundleExpiryMs(readCertificates(trustedCaFile), own)),
  ];
}
