/**
 * Creates and reads X.509 certificates with ECDSA P-256 keys, which Go, OpenSSL, Java and browsers all accept. The
 * X.509 library is loaded on first use.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  webcrypto,
  X509Certificate,
} from "node:crypto";
import { isIP } from "node:net";
import { describeCertificate, parseRevocationLists } from "@etcd-ts/server/node";
import { pemBlocks } from "@etcd-ts/wire/node";
import type { Period, Pki } from "../../ports/index.ts";

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
/** For the keys that the Helm chart generated up to release 1.3. */
const rsaAlgorithm = { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };

/** Creates keys, certificates and revocation lists with Node's cryptography. */
export const nodePki: Pki = {
  createKey() {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: algorithm.namedCurve });
    return privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  },

  randomHex: (byteCount) => randomBytes(byteCount).toString("hex"),

  holderIdOf: (folder) => createHash("sha256").update(folder).digest("hex").slice(0, 12),

  async createCa(request) {
    const x509 = await loadLibrary();
    const keys = await importKeys(request.key);
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      ...datesOf(request),
      name: [{ O: [request.organization] }, { CN: [request.commonName] }],
      keys,
      signingAlgorithm: algorithm,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ],
    });
    return `${certificate.toString("pem")}\n`;
  },

  async issue(request, ca) {
    const x509 = await loadLibrary();
    const { publicKey } = await importKeys(request.key);
    const caKeys = await importKeys(ca.key);
    const issuer = new x509.X509Certificate(ca.cert);
    // A CA from another tool may derive its key ID in another way.
    const caKeyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
    const usages = { server: x509.ExtendedKeyUsage.serverAuth, client: x509.ExtendedKeyUsage.clientAuth };
    const names = request.hosts.map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value }) as const);
    // Pass the name as an object, so that it is taken literally. In a string, the library would interpret quotes,
    // backslashes and `#`.
    const name = [{ utf8String: request.name }];

    const certificate = await x509.X509CertificateGenerator.create({
      ...datesOf(request),
      serialNumber: request.serial,
      subject: new x509.Name([{ O: [request.organization] }, request.hasCommonName ? { CN: name } : { OU: name }]),
      issuer: issuer.subjectName,
      publicKey,
      signingKey: caKeys.privateKey,
      signingAlgorithm: algorithmOf(ca.key),
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension(request.usages.map((usage) => usages[usage])),
        await x509.SubjectKeyIdentifierExtension.create(publicKey),
        ...(caKeyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(caKeyId)]),
        ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      ],
    });
    return `${certificate.toString("pem")}\n`;
  },

  async createCrl({ revoked, nowMs }, ca) {
    const x509 = await loadLibrary();
    const issuer = new x509.X509Certificate(ca.cert);
    const caKeys = await importKeys(ca.key);
    const list = await x509.X509CrlGenerator.create({
      issuer: issuer.subjectName,
      thisUpdate: new Date(nowMs),
      nextUpdate: issuer.notAfter,
      entries: revoked.map(({ serial, revokedMs }) => ({ serialNumber: serial, revocationDate: new Date(revokedMs) })),
      extensions: [await x509.AuthorityKeyIdentifierExtension.create(caKeys.publicKey)],
      signingKey: caKeys.privateKey,
      signingAlgorithm: algorithm,
    });

    // "X509 CRL" is the PEM label from RFC 7468, which OpenSSL and Go require.
    return `${x509.PemConverter.encode(list.rawData, "X509 CRL")}\n`;
  },

  expiryOf: (cert) => Date.parse(new X509Certificate(cert).validTo),

  describe(certs) {
    try {
      return pemBlocks(Buffer.from(certs)).map(({ der }) => describeCertificate(new X509Certificate(der)));
    } catch {
      return [];
    }
  },

  revokedIn(lists) {
    try {
      return parseRevocationLists(Buffer.from(lists)).flatMap(({ serials }) => serials);
    } catch {
      return [];
    }
  },

  isPair({ cert, key }) {
    try {
      return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
    } catch {
      return false;
    }
  },
};

async function loadLibrary(): Promise<typeof import("@peculiar/x509")> {
  await import("reflect-metadata");
  return import("@peculiar/x509");
}

async function importKeys(key: string): Promise<webcrypto.CryptoKeyPair> {
  const pkcs8 = createPrivateKey(key).export({ type: "pkcs8", format: "der" });
  const spki = createPublicKey(key).export({ type: "spki", format: "der" });
  return {
    privateKey: await webcrypto.subtle.importKey("pkcs8", pkcs8, algorithmOf(key), false, ["sign"]),
    publicKey: await webcrypto.subtle.importKey("spki", spki, algorithmOf(key), true, ["verify"]),
  };
}

function algorithmOf(key: string): typeof rsaAlgorithm {
  return createPrivateKey(key).asymmetricKeyType === "rsa" ? rsaAlgorithm : algorithm;
}

function datesOf({ notBeforeMs, notAfterMs }: Period): { notBefore: Date; notAfter: Date } {
  return { notBefore: new Date(notBeforeMs), notAfter: new Date(notAfterMs) };
}
