/** Compares two files of trusted certificate authorities (CAs). */
import type { X509Certificate } from "node:crypto";
import { readCertificates } from "@etcd-ts/wire/node";

/** Returns whether both files hold a CA with the same key. A file that is unset or unreadable holds none. */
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
