/**
 * Reads certificates and private keys. It accepts PEM with comments between blocks, any line endings or a byte order
 * mark, and keys in PKCS #8, PKCS #1 or SEC 1. Errors name the file and the fix, whereas OpenSSL would name an internal
 * routine or silently skip the rest of a bundle.
 */
import type { KeyObject, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { nodeCrypto } from "../load-tls.ts";
import { systemPath } from "../system-path.ts";

/** One block of a PEM file. */
export interface PemBlock {
  /** The label in the BEGIN line, such as `CERTIFICATE` or `EC PRIVATE KEY`. */
  readonly label: string;
  readonly der: Buffer;
  readonly isEncrypted: boolean;
}

/** Returns all PEM blocks in order. Throws if a block has no END line, as in a partially written file. */
export function pemBlocks(bytes: Uint8Array): PemBlock[] {
  const text = textOf(bytes);
  const blocks = completeBlocks(text);
  if (blocks.length !== text.split("-----BEGIN ").length - 1) throw new Error("a PEM block has no END line");
  return blocks;
}

/** Decodes a file and drops zero bytes, because Windows editors may save ASCII text as UTF-16. */
function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1").replaceAll("\0", "");
}

function completeBlocks(text: string): PemBlock[] {
  const blocks = [...text.matchAll(/-----BEGIN ([^-\n]+)-----((?:(?!-----)[\s\S])*)-----END \1-----/g)];
  return blocks.map(([, label = "", body = ""]) => {
    const isEncrypted = label.startsWith("ENCRYPTED") || body.includes("Proc-Type: 4,ENCRYPTED");
    return { label, der: Buffer.from(body, "base64"), isEncrypted };
  });
}

/** Returns the well-formed certificates in PEM text, and skips everything else. */
export function usableCertificates(bytes: Uint8Array): X509Certificate[] {
  return completeBlocks(textOf(bytes)).flatMap(({ der }) => {
    try {
      return [new (nodeCrypto().X509Certificate)(der)];
    } catch {
      return [];
    }
  });
}

/**
 * Returns the certificates in a file, in order. Throws if there is none, or if one is malformed. With `isLenient`,
 * malformed certificates are skipped instead. That is meant for the system CA bundle, which the operator does not
 * maintain.
 */
export function readCertificates(file: string, { isLenient = false } = {}): X509Certificate[] {
  return explained(file, (bytes) => {
    const blocks = pemBlocks(bytes).filter(({ label }) => label.endsWith("CERTIFICATE"));
    const certificates = blocks.flatMap(({ der }, at) => {
      try {
        return [new (nodeCrypto().X509Certificate)(der)];
      } catch (error) {
        if (isLenient) return [];
        throw new Error(`certificate ${at + 1} is malformed`, { cause: error });
      }
    });
    if (certificates.length === 0) throw new Error(`no certificate in PEM form${hint(bytes, "x509")}`);
    return certificates;
  });
}

/** A certificate chain and its private key. */
export interface KeyPair {
  /** The leaf certificate, followed by its issuers. */
  readonly chain: readonly X509Certificate[];
  readonly key: KeyObject;
}

/**
 * Reads the certificate and key files, which may be the same. Throws if the key does not match the first certificate.
 */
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
  // Try every format, because tools disagree about which PEM label denotes which format.
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return nodeCrypto().createPrivateKey({ key: block.der, format: "der", type });
    } catch {}
  }
  throw new Error("the private key is malformed");
}

function hint(bytes: Uint8Array, command: "x509" | "pkey"): string {
  const beginsSequence = bytes[0] === 0x30;
  return beginsSequence ? `; the file looks like DER: convert it to PEM with "openssl ${command} -inform DER"` : "";
}

/** Calls `read` with a file's content, and prefixes any error it throws with the file name. */
export function explained<T>(file: string, read: (bytes: Uint8Array) => T): T {
  const bytes = readFileSync(systemPath(file));
  try {
    return read(bytes);
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
}
