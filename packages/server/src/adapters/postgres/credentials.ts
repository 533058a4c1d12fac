/**
 * Reads the password file and the TLS files as libpq does. They are read for each connection, so they can be rotated.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { isIP } from "node:net";
import { resolve } from "node:path";
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type SecureVersion,
} from "node:tls";
import { hasAlternativeName, systemAndNodeAuthorities, usableCertificates } from "@etcd-ts/wire/node";
import { JournalError } from "../../features/journal/index.ts";
import { system } from "../system/system.ts";
import type { ConnectionSettings, PostgresHost } from "./connection-settings.ts";

/** Returns the password for a server that requires one. Throws a `JournalError` if there is none. */
export function passwordFor({ host, port }: PostgresHost, settings: ConnectionSettings): string {
  const { given, home, user, database } = settings;
  if (given.password !== undefined) return given.password;

  const path = given.passfile ?? `${home}/.pgpass`;
  const missing = (why: string) =>
    new JournalError(`the server asks for the password of "${user}", but the URL and PGPASSWORD have none, and ${why}`);
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat?.isFile() !== true) throw missing(`there is no password file ${path}`);
  if ((stat.mode & system.sharedModeBits) !== 0)
    throw missing(`the password file ${path} has group or world access: run chmod 600 on it`);

  const wanted = [host.startsWith("/") ? [host, "localhost"] : [host], [String(port)], [database], [user]];
  for (const line of readFile(path, "password file").split(/\r?\n/)) {
    const fields = [...`${line}:`.matchAll(/((?:\\.|[^\\:])*):/g)].map((match) => match[1]!);
    if (line.startsWith("#") || fields.length < 5) continue;
    const values = fields.map((field) => field.replace(/\\(.)/g, "$1"));
    if (wanted.every((choices, at) => fields[at] === "*" || choices.includes(values[at]!))) return values[4]!;
  }

  throw missing(`the password file ${path} has no line for ${host}:${port}:${database}:${user}`);
}

/** Returns the TLS options for a server. Throws a `JournalError` if a file that the settings need cannot be read. */
export function tlsOptionsFor({ host }: PostgresHost, settings: ConnectionSettings): ConnectionOptions {
  const { home, sslMode, tls } = settings;
  const given = withPrismaRoot(settings);
  const servername = isIP(host) === 0 ? host : undefined;
  if (tls !== undefined) {
    const isWaived = sslMode === "no-verify" || (tls.rejectUnauthorized === false && !sslMode.startsWith("verify"));
    // `pg` makes `key` non-enumerable in an object that the program has also given to it.
    return { host, servername, ...tls, key: tls.key, rejectUnauthorized: !isWaived };
  }

  const fileOf = (keyword: "sslcert" | "sslkey" | "sslrootcert" | "sslcrl", name: string, isNeeded = false) => {
    const path = given[keyword] ?? `${home}/.postgresql/${name}`;
    return isNeeded || existsSync(path) ? readFile(path, keyword) : undefined;
  };

  const trustsSystem = given.sslrootcert === "system";
  const needsRootFile = sslMode === "verify-ca" || (sslMode === "verify-full" && given.sslrootcert !== undefined);
  const rootFile = trustsSystem ? undefined : fileOf("sslrootcert", "root.crt", needsRootFile);
  // Public CAs sign for anybody, so they count only together with a check of the host name.
  const checksName = sslMode === "verify-full" || trustsSystem;
  const ca = rootFile ?? (checksName ? systemAndNodeAuthorities() : undefined);

  const needsCert = given.sslcert !== undefined || given.sslcertmode === "require";
  const cert = given.sslcertmode === "disable" ? undefined : fileOf("sslcert", "postgresql.crt", needsCert);
  const crls = [fileOf("sslcrl", "root.crl"), ...crlsIn(given.sslcrldir)].filter((crl) => crl !== undefined);
  return {
    secureContext: contextOf({
      ca,
      crl: crls,
      cert,
      key: cert === undefined ? undefined : fileOf("sslkey", "postgresql.key", true),
      passphrase: given.sslpassword,
      minVersion: (given.ssl_min_protocol_version ?? "TLSv1.2") as SecureVersion,
      maxVersion: given.ssl_max_protocol_version as SecureVersion | undefined,
    }),
    servername,
    // As in libpq, each of its modes verifies the chain if there is a root certificate.
    rejectUnauthorized: ca !== undefined && sslMode !== "no-verify",
    checkServerIdentity: (_name, certificate) =>
      checksName && !(isIP(host) === 6 && hasAlternativeName(certificate, host))
        ? checkServerIdentity(host, certificate)
        : undefined,
  };
}

/**
 * Returns the keywords in libpq's meaning. In Prisma's URLs, `sslcert` is the root certificate, and relative to the
 * folder `prisma`. libpq's `sslcert` is the client's, which is of no use without a key.
 */
function withPrismaRoot({ given, home }: ConnectionSettings): ConnectionSettings["given"] {
  const { sslcert, ...others } = given;
  const hasKey = given.sslkey !== undefined || existsSync(`${home}/.postgresql/postgresql.key`);
  if (sslcert === undefined || hasKey || (given.sslrootcert ?? given.sslcertmode) !== undefined) return given;

  const inPrisma = resolve("prisma", sslcert);
  const path = existsSync(inPrisma) ? inPrisma : sslcert;
  const isRoot = given.sslaccept !== undefined || usableCertificates(Buffer.from(readFile(path, "sslcert")))[0]?.ca;
  return isRoot ? { ...others, sslrootcert: path } : given;
}

/** Returns the revocation lists in a directory that `openssl rehash` has prepared. */
function crlsIn(directory: string | undefined): string[] {
  if (directory === undefined) return [];
  if (!existsSync(directory)) throw new JournalError(`cannot read the sslcrldir ${directory}: ENOENT`);

  const names = readdirSync(directory).filter((name) => /^[0-9a-f]{8}\.r\d+$/.test(name));
  if (names.length === 0) throw new JournalError(`the sslcrldir ${directory} has no CRL: run openssl rehash on it`);
  return names.map((name) => readFile(`${directory}/${name}`, "sslcrldir file"));
}

function contextOf(options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    throw new JournalError(
      `invalid TLS settings (${(error as Error).message}): check that sslcert and sslkey are PEM files ` +
        "that belong together, and check sslpassword, sslcrl, ssl_min_protocol_version and ssl_max_protocol_version",
    );
  }
}

function readFile(path: string, role: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw new JournalError(`cannot read the ${role} ${path}: ${(error as NodeJS.ErrnoException).code}`);
  }
}
