/**
 * A table of valid and invalid certificates, with the roles (client or server) in which Go accepts them. Each row has
 * its own CAs, so one CA file serves all rows.
 */
import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

interface Certificate {
  /** The common name (CN) of the subject. Default: the certificate's position in the chain. */
  readonly name?: string;
  /** Extensions in OpenSSL's syntax, which replace the defaults. */
  readonly extensions?: Readonly<Record<string, string>>;
  readonly days?: number;
  readonly digest?: string;
  readonly rsaBits?: number;
  /** Whether this certificate is in the trusted CA file. Default: true only for the root. */
  readonly isTrusted?: boolean;
  /** Whether this certificate is sent in the TLS handshake. Default: true for all but the root. */
  readonly isSent?: boolean;
}

interface Row {
  readonly validAs: "both" | "server" | "client" | "neither";
  /** The certificates, in order from the root to the leaf. */
  readonly chain: readonly Certificate[];
}

/** One test case of the certificate table, with its certificates and key in PEM format. */
export interface CertificateCase extends Pick<Row, "validAs"> {
  readonly title: string;
  readonly trusted: string;
  readonly cert: string;
  readonly key: string;
}

const row = (validAs: Row["validAs"], ...chain: Certificate[]): Row => ({ validAs, chain });
const having = (name: string, value: string): Certificate => ({ extensions: { [name]: value } });
const untrusted = { isTrusted: false };
const lastCa = having("basicConstraints", "critical,CA:true,pathlen:0");
/** Certificates whose issuer has been renewed with its key, and now has another key identifier or serial number. */
const namingOldKeyId = having("authorityKeyIdentifier", "DER:3006800401020304");
const namingOldSerial = having("authorityKeyIdentifier", "DER:3003820105");

const rows: Readonly<Record<string, Row>> = {
  ordinary: row("both", {}, {}),
  "the subject of its CA": row("both", { name: "same" }, { name: "same" }),
  "an intermediate": row("both", {}, lastCa, {}),
  "the subject of its intermediate": row("both", {}, { name: "same" }, { name: "same" }),
  "the root sent along": row("both", { isSent: true }, {}, {}),
  "only the issuing CA trusted": row("both", untrusted, { isTrusted: true, isSent: false }, {}),
  "only itself trusted": row("both", untrusted, { isTrusted: true }),
  "a CA that was renewed with another key identifier": row("both", {}, namingOldKeyId),
  "a CA that was renewed with another serial number": row("both", {}, namingOldSerial),
  "a renewed root above an intermediate": row("both", {}, namingOldKeyId, {}),
  "1,024-bit RSA": row("both", {}, { rsaBits: 1024 }),
  "any extended key usage": row("both", {}, {}, having("extendedKeyUsage", "anyExtendedKeyUsage")),
  "no key usage for signatures": row("both", {}, {}, { rsaBits: 1024, ...having("keyUsage", "keyEncipherment") }),
  "for servers": row("server", {}, having("extendedKeyUsage", "serverAuth")),
  "for clients": row("client", {}, having("extendedKeyUsage", "clientAuth")),
  "an intermediate for clients": row("client", {}, having("extendedKeyUsage", "clientAuth"), {}),
  "another host": row("client", {}, having("subjectAltName", "IP:192.0.2.1")),
  "an unknown CA": row("neither", { ...untrusted, isSent: true }, {}),
  "a missing intermediate": row("neither", {}, { isSent: false }, {}),
  expired: row("neither", {}, { days: -1 }),
  "an expired intermediate": row("neither", {}, { days: -1 }, {}),
  "an issuer that is no CA": row("neither", {}, having("basicConstraints", "CA:false"), {}),
  "an issuer that may not sign": row("neither", {}, having("keyUsage", "digitalSignature"), {}),
  "a path that is too long": row("neither", lastCa, {}, {}),
  "an excluded name": row("neither", having("nameConstraints", "excluded;IP:127.0.0.0/255.0.0.0"), {}),
  "an unknown critical extension": row("neither", {}, having("1.2.3.4", "critical,DER:0500")),
  "SHA-1": row("neither", {}, { digest: "sha1" }),
};

/**
 * Creates the test certificates, with `dir` as scratch space. Each row yields two cases. In the second, the CA file
 * begins with another CA that has the same name as the chain's root, so that the fallback verification decides.
 */
export function makeCertificateTable(dir: string): CertificateCase[] {
  return Object.entries(rows).flatMap(([title, { validAs, chain }], index) => {
    const alone = makeChain(chain, { dir, organization: `alone-${index}` });
    const second = makeChain(chain, { dir, organization: `twins-${index}` });
    const first = makeChain([{ name: chain[0]?.name ?? "0" }], { dir, organization: `twins-${index}` });

    return [
      { title, validAs, ...alone },
      { title: `${title}, with two CAs of one name`, validAs, ...second, trusted: first.trusted + second.trusted },
    ];
  });
}

function makeChain(chain: readonly Certificate[], { dir, organization }: { dir: string; organization: string }) {
  const made = { trusted: "", cert: "", key: "" };

  for (const [at, certificate] of chain.entries()) {
    const { name = at, days = 2, digest = "sha256", isTrusted = at === 0, isSent = at > 0 } = certificate;
    made.key = makeKey(certificate);
    writeFileSync(join(dir, `${at}.key`), made.key);
    writeFileSync(join(dir, "extensions"), extensionsOf(certificate, at === 0 || at < chain.length - 1));

    const signer = at === 0 ? "-key 0.key" : `-force_pubkey ${at}.key -CA ${at - 1}.pem -CAkey ${at - 1}.key`;
    const command =
      `x509 -new -subj /O=${organization}/CN=${name} -days ${days} -${digest} -extfile ` + `extensions ${signer}`;
    const pem = execFileSync("openssl", command.split(" "), { cwd: dir, encoding: "utf8", stdio: "pipe" });
    writeFileSync(join(dir, `${at}.pem`), pem);

    if (isTrusted) made.trusted += pem;
    if (isSent) made.cert = pem + made.cert;
  }
  return made;
}

/** Returns a private key followed by its public key. */
function makeKey({ rsaBits }: Certificate): string {
  const { privateKey, publicKey } =
    rsaBits === undefined
      ? generateKeyPairSync("ec", { namedCurve: "P-256" })
      : generateKeyPairSync("rsa", { modulusLength: rsaBits });

  return [privateKey.export({ type: "pkcs8", format: "pem" }), publicKey.export({ type: "spki", format: "pem" })].join(
    "",
  );
}

function extensionsOf({ extensions }: Certificate, isCa: boolean): string {
  const defaults = isCa ? { basicConstraints: "critical,CA:true" } : { subjectAltName: "IP:127.0.0.1" };

  return Object.entries({ authorityKeyIdentifier: "none", ...defaults, ...extensions })
    .map(([name, value]) => `${name}=${value}\n`)
    .join("");
}
