/** Compares two files of trusted certificate authorities (CAs). */
import type { X509Certificate } from "node:crypto";
import { readCertificates } from "@etcd-ts/wire/node";

/**
 * Returns whether the two files have a CA public key in common. Returns false if either file is unset or unreadable.
 */
export function haveCommonCa(file: string, otherFile: string): boolean {
  const others = casIn(otherFile);
  return casIn(file).some(({ publicKey }) => others.some((other) => other.publicKey.equals(publicKey)));
}

function casIn(file: string): readonly X509Certificate[] {
  try {
    return file === "" ? [] : readCertificates(file);
  } catch {
    // The separate certificate check reports an unreadable file.
    return [];
  }
}
