/** Reads when the certificates in a file expire. */
import { statSync } from "node:fs";
import { readCertificates } from "@etcd-ts/wire/node";

/**
 * Returns the expiry times in Unix milliseconds. Returns none for an unusable file, or a pipe, which can be read only
 * once.
 */
export function certificateExpiries(file: string): number[] {
  try {
    return statSync(file).isFile() ? readCertificates(file).map(({ validTo }) => Date.parse(validTo)) : [];
  } catch {
    return [];
  }
}
