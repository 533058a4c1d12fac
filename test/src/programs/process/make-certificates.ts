/** Creates test certificates with openssl, as files in a directory that the test owns. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../harness/index.ts";

const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
const ownNames = "DNS:localhost,IP:127.0.0.1";

async function openssl(...args: string[]): Promise<void> {
  const said = await runProgram("openssl", args);
  assert.equal(said.code, 0, said.stderr);
}

/** Creates a CA as `NAME.pem` and `NAME-key.pem`. */
export async function makeCa(dir: string, name: string): Promise<void> {
  const files = ["-keyout", join(dir, `${name}-key.pem`), "-out", join(dir, `${name}.pem`)];
  await openssl("req", "-x509", ...newKey, ...files, "-days", "2", "-subj", `/CN=${name}`);
}

/** Options of `makeCert`. By default a certificate is valid for loopback, for two days. */
export interface CertOptions {
  /** Subject alternative names (SANs) in openssl's syntax; default: those of loopback. */
  readonly names?: string;
  /** Days until it expires. A negative number creates an expired certificate. */
  readonly days?: number;
  /** The certificate's subject in openssl's syntax; default: `/CN=` followed by the certificate's name. */
  readonly subject?: string;
}

/** Creates a key, and a certificate for it that is signed by the CA named `ca`. */
export async function makeCert(dir: string, name: string, ca: string, options: CertOptions = {}): Promise<void> {
  const { names = ownNames, days = 2, subject = `/CN=${name}` } = options;
  const request = join(dir, `${name}.csr`);
  const extensions = join(dir, `${name}.ext`);
  writeFileSync(extensions, `subjectAltName=${names}\nextendedKeyUsage=serverAuth,clientAuth\n`);
  await openssl("req", ...newKey, "-keyout", join(dir, `${name}-key.pem`), "-out", request, "-subj", subject);
  const issuer = ["-CA", join(dir, `${ca}.pem`), "-CAkey", join(dir, `${ca}-key.pem`), "-CAcreateserial"];
  const out = ["-out", join(dir, `${name}.pem`), "-days", String(days), "-extfile", extensions];
  await openssl("x509", "-req", "-in", request, ...issuer, ...out);
}

/** Writes `NAME-crl.pem`, a certificate revocation list (CRL) that revokes one certificate. */
export async function revokeCert(dir: string, name: string, ca: string): Promise<void> {
  const config = join(dir, `${name}-crl.cnf`);
  const index = join(dir, `${name}-index.txt`);
  writeFileSync(index, "");
  writeFileSync(config, `[ca]\ndefault_ca=own\n[own]\ndatabase=${index}\ndefault_md=sha256\ndefault_crl_days=2\n`);
  const issuer = ["-config", config, "-cert", join(dir, `${ca}.pem`), "-keyfile", join(dir, `${ca}-key.pem`)];
  await openssl("ca", ...issuer, "-revoke", join(dir, `${name}.pem`));
  await openssl("ca", ...issuer, "-gencrl", "-out", join(dir, `${name}-crl.pem`));
}
