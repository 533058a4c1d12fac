/** Converts the files of a TLS identity to server flags and to client options. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The paths of a certificate, its key, and the CA that the other side must be signed by. */
export interface TlsFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** The options of a TLS client, as `tls.connect` takes them. */
export interface TlsClientOptions {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly rejectUnauthorized?: boolean;
}

/** Returns the paths of the files that `makeCa(dir, "ca")` and `makeCert(dir, name, "ca")` write. */
export function tlsFilesIn(dir: string, name: string): TlsFiles {
  return { ca: join(dir, "ca.pem"), cert: join(dir, `${name}.pem`), key: join(dir, `${name}-key.pem`) };
}

/** Returns the options of a client that presents this certificate. */
export function readTlsFiles({ ca, cert, key }: TlsFiles): TlsClientOptions {
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

/** Returns the server flags that require mutual TLS of clients (`--`) or of peers (`--peer-`). */
export function mutualTlsFlags(prefix: "--" | "--peer-", { ca, cert, key }: TlsFiles): string[] {
  const flags = [`cert-file=${cert}`, `key-file=${key}`, `trusted-ca-file=${ca}`, "client-cert-auth"];
  return flags.map((flag) => prefix + flag);
}
