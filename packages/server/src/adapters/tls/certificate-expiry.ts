/**
 * Reads the expiry dates of the certificates in a TLS configuration. The files are read again on each call, because listeners also
 * reload them.
 */
import type { X509Certificate } from "node:crypto";
import type { doctorpb } from "@etcd-ts/proto";
import { readCertificates, readKeyPair } from "@etcd-ts/wire/node";
import type { TlsConfig } from "../../ports/index.ts";
import { absolutePath } from "../absolute-path.ts";

/**
 * Returns the expiry time of each configured certificate file, with its flag name, to which `prefix` is prepended.
 * The certificates of `--auto-tls` are renewed automatically, and are left out.
 */
export function certificateExpiries(config: TlsConfig, prefix: "" | "peer-"): doctorpb.Certificate[] {
  const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = config;
  let own: X509Certificate | undefined;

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
      const { chain } = readKeyPair({ certFile, keyFile });
      own = chain.at(-1);
      return Math.min(...chain.map(expiryOf));
    }),
    ...entry("client-cert-file", clientCertFile, () =>
      Math.min(...readKeyPair({ certFile: clientCertFile, keyFile: clientKeyFile }).chain.map(expiryOf)),
    ),
    // A CA bundle still contains the old CAs during a rotation, so report the expiry of the CA that issued this member's certificate.
    ...entry("trusted-ca-file", trustedCaFile, () => {
      const all = readCertificates(trustedCaFile);
      const issuers = all.filter((ca) => own?.checkIssued(ca) === true && own.verify(ca.publicKey));
      return Math.max(...(issuers.length > 0 ? issuers : all).map(expiryOf));
    }),
  ];
}

function expiryOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
