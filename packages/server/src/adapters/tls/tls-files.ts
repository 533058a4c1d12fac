/**
 * Certificates and private keys as operators bring them: PEM with comments between the blocks, any line ends, a byte order
 * mark, keys in PKCS #8, PKCS #1 or SEC 1. What cannot be used is refused with its file and the way out, where OpenSSL
 * would name an internal routine or silently leave out the rest of a bundle.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";

/** One block of a PEM file. */
export interface PemBlock {
  /** The kind that the first line names: `CERTIFICATE`, `EC PRIVATE KEY`. */
  readonly label: string;
  readonly der: Buffer;
  readonly isEncrypted: boolean;
}

/** Every block of a PEM text, in order; throws when one has no end, as in a file that is being written. */
export function pemBlocks(bytes: Uint8Array): PemBlock[] {
  // Editors on Windows write two bytes a character; the second of each is zero.
  const text = Buffer.from(bytes).toString("latin1").replaceAll("\0", "");
  const blocks = [...text.matchAll(/-----BEGIN ([^-\n]+)-----((?:(?!-----)[\s\S])*)-----END \1-----/g)];
  if (blocks.length !== text.split("-----BEGIN ").length - 1) throw new Error("a PEM block has no END line");
  return blocks.map(([, label = "", body = ""]) => {
    const isEncrypted = label.startsWith("ENCRYPTED") || body.includes("Proc-Type: 4,ENCRYPTED");
    return { label, der: Buffer.from(body, "base64"), isEncrypted };
  });
}

/**
 * The certificates of a file, in order, at least one; throws when there is none or one of them is malformed. With `isLenient` those
 * are left out: what the machine trusts is not the operator's own list.
 */
export function readCertificates(file: string, { isLenient = false } = {}): X509Certificate[] {
  return explained(file, (bytes) => {
    const blocks = pemBlocks(bytes).filter(({ label }) => label.endsWith("CERTIFICATE"));
    const certificates = blocks.flatMap(({ der }, at) => {
      try {
        return [new X509Certificate(der)];
      } catch (error) {
        if (isLenient) return [];
        throw new Error(`certificate ${at + 1} is malformed`, { cause: error });
      }
    });
    if (certificates.length === 0) throw new Error(`no certificate in PEM form${hint(bytes, "x509")}`);
    return certificates;
  });
}

/** A certificate with what leads to its authority, and its private key. */
export interface KeyPair {
  /** The first one is the holder's own. */
  readonly chain: readonly X509Certificate[];
  readonly key: KeyObject;
}

/** Reads both files, which may be one; throws when the key is not that of the first certificate. */
export function readKeyPair({ certFile, keyFile }: { readonly certFile: string; readonly keyFile: string }): KeyPair {
  const chain = readCertificates(certFile);
  const key = explained(keyFile, readPrivateKey);
  if (!chain[0]!.checkPrivateKey(key))
    throw new Error(`the private key in ${keyFile} does not match the first certificate in ${certFile}`);
  return { chain, key };
}

function readPrivateKey(bytes: Uint8Array): KeyObject {
  const block = pemBlocks(bytes).find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) throw new Error(`no private key in PEM form${hint(bytes, "pkey")}`);
  if (block.isEncrypted)
    throw new Error("the private key is encrypted, which is not supported: remove the passphrase with openssl pkey");
  // Tools disagree about which label goes with which form.
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return createPrivateKey({ key: block.der, format: "der", type });
    } catch {}
  }
  throw new Error("the private key is malformed");
}

function hint(bytes: Uint8Array, command: "x509" | "pkey"): string {
  const beginsSequence = bytes[0] === 0x30;
  return beginsSequence ? `; the file looks like DER: convert it to PEM with "openssl ${command} -inform DER"` : "";
}

/** Runs `read` on a file's content and names the file in what it throws. */
export function explained<T>(file: string, read: (bytes: Uint8Array) => T): T {
  const bytes = readFileSync(file);
  try {
    return read(bytes);
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
}
