/**
 * Reads the settings of a PostgreSQL connection as libpq does: from the URL, then the service file, then the `PG*`
 * environment variables. The `pg` driver's own parser is not used, because it takes one host only and gives `sslmode`
 * other meanings. The parameters that `pg` and Prisma add to libpq's are accepted too.
 *
 * No error message in this file quotes the URL or a value from its user information, which may be part of a password.
 */

import { existsSync, readFileSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import type { ConnectionOptions } from "node:tls";
import { JournalError } from "../../features/journal/index.ts";
import { type AuthMethod, allowedAuthMethods } from "./required-auth.ts";

const sslModes = ["disable", "allow", "prefer", "no-verify", "require", "verify-ca", "verify-full"] as const;
/** The parameters that libpq or `pg` translates to an `sslmode`. */
const olderSslModes = new Map([
  ["ssl=true", "require"],
  ["ssl=1", "verify-full"],
  ["ssl=0", "disable"],
  ["ssl=false", "disable"],
  ["ssl=no-verify", "no-verify"],
  ["requiressl=1", "require"],
  ["requiressl=0", "prefer"],
]);
/** Where libpq builds look for the Unix socket when no host is given. */
const socketDirectories = ["/var/run/postgresql", "/tmp"];

/** The supported keywords, and their environment variables. */
const variables = {
  host: "PGHOST",
  hostaddr: "PGHOSTADDR",
  port: "PGPORT",
  dbname: "PGDATABASE",
  user: "PGUSER",
  password: "PGPASSWORD",
  passfile: "PGPASSFILE",
  service: "PGSERVICE",
  options: "PGOPTIONS",
  schema: "",
  application_name: "PGAPPNAME",
  connect_timeout: "PGCONNECT_TIMEOUT",
  channel_binding: "PGCHANNELBINDING",
  require_auth: "PGREQUIREAUTH",
  requirepeer: "",
  replication: "",
  min_protocol_version: "",
  scram_client_key: "",
  scram_server_key: "",
  gssencmode: "PGGSSENCMODE",
  sslmode: "PGSSLMODE",
  sslaccept: "",
  sslnegotiation: "PGSSLNEGOTIATION",
  sslcertmode: "PGSSLCERTMODE",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  sslpassword: "",
  sslrootcert: "PGSSLROOTCERT",
  sslcrl: "PGSSLCRL",
  sslcrldir: "PGSSLCRLDIR",
  ssl_min_protocol_version: "PGSSLMINPROTOCOLVERSION",
  ssl_max_protocol_version: "PGSSLMAXPROTOCOLVERSION",
  target_session_attrs: "PGTARGETSESSIONATTRS",
} as const;
type Keyword = keyof typeof variables;

/** Parameters that are accepted and ignored. None of them protects the connection. */
const ignored = [
  // This server chooses these settings itself.
  /^(keepalives.*|tcp_user_timeout|client_encoding|fallback_application_name|load_balance_hosts)$/,
  /^(sslcompression|sslsni|sslkeylogfile|max_protocol_version)$/,
  // These configure the application's own driver and connection pool.
  /^(pgbouncer|connection_limit|statement_cache_size|max_(idle_)?connection_lifetime|uselibpqcompat|supa)$/,
  /^(pool|socket|query|statement|lock|idle_in_transaction_session)_timeout$/,
  // These matter only if the database asks for GSSAPI or OAuth, and then the login fails.
  /^(krbsrvname|gsslib|gssdelegation|oauth_(issuer|client_id|client_secret|scope))$/,
];

/** The values that are supported, for the keywords that have a fixed set. */
const choices: Partial<Record<Keyword, readonly string[]>> = {
  channel_binding: ["disable", "prefer", "require"],
  sslaccept: ["strict", "accept_invalid_certs"],
  sslnegotiation: ["postgres", "direct"],
  sslcertmode: ["disable", "allow", "require"],
  min_protocol_version: ["3.0"],
  replication: ["false", "off", "no", "0"],
};

/** One server to try. A `host` that starts with `/` is the directory of a Unix socket. */
export interface PostgresHost {
  /** The host name that is used to verify the server's certificate and to look up the password file entry. */
  readonly host: string;
  /** The address to connect to. */
  readonly address: string;
  readonly port: number;
}

/** The connection for which a password is needed. */
interface PostgresLogin {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly database: string;
}

/** The settings that a program passes together with the URL. */
export interface PostgresOverrides {
  /** Values of libpq's keywords. As in `pg`, those in the URL take precedence. */
  readonly keywords?: Readonly<Partial<Record<Keyword, string | undefined>>>;
  /** The schema of the tables. It takes precedence over the URL's, which may be meant for the program's own tables. */
  readonly schema?: string | undefined;
  /** Returns the password for each new connection, unless the URL has one. */
  readonly password?: ((login: PostgresLogin) => string | Promise<string>) | undefined;
  /** Node's TLS options, in place of libpq's files, unless the URL names such a file. */
  readonly tls?: ConnectionOptions | undefined;
}

/** All settings that are needed to connect to PostgreSQL. */
export interface ConnectionSettings extends Omit<PostgresOverrides, "keywords"> {
  readonly hosts: readonly PostgresHost[];
  readonly user: string;
  readonly database: string;
  readonly sslMode: (typeof sslModes)[number];
  /** Whether `pg` would check the certificate and its host name with these settings, while libpq does not. */
  readonly verifiesLessThanPg: boolean;
  /** The authentication methods that the server may ask for. */
  readonly authMethods: readonly AuthMethod[];
  readonly connectTimeoutMs: number;
  readonly home: string;
  /** The raw value of each libpq keyword, from the URL, the service file or the environment. Includes secrets. */
  readonly given: Readonly<Partial<Record<Keyword, string>>>;
  /** The database URL without secrets, for use in log and error messages. */
  readonly location: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the settings for a `postgres://` URL. Throws a `JournalError` if they are invalid. */
export function readConnectionSettings(
  url: string,
  env: Environment,
  overrides: PostgresOverrides = {},
): ConnectionSettings {
  const home = env["HOME"] ?? homedir();
  const inUrl = keywordsOfUrl(url.trim());
  const service = inUrl.get("service") ?? env[variables.service];

  const inService = service ? keywordsOfService(service, { env, home }) : new Map<string, string>();
  for (const keyword of [...inUrl.keys(), ...inService.keys()]) {
    if (Object.hasOwn(variables, keyword) || ignored.some((pattern) => pattern.test(keyword))) continue;
    throw new JournalError(`unknown parameter ${/^[a-z_]+$/.test(keyword) ? `"${keyword}"` : "in the query"}`);
  }

  const given: Partial<Record<Keyword, string>> = {};
  for (const [keyword, variable] of Object.entries(variables)) {
    const value =
      inUrl.get(keyword) || overrides.keywords?.[keyword as Keyword] || inService.get(keyword) || env[variable];
    if (value) given[keyword as Keyword] = value;
  }

  // The name also appears inside SQL strings, where these characters would need escapes.
  const { schema = given.schema } = overrides;
  if (/['$\\\0]/.test(schema ?? "")) throw new JournalError(`the schema "${schema}" must not contain ' $ or \\`);

  const sslMode = sslModeOf(given);
  if (given.sslnegotiation === "direct" && ["disable", "allow", "prefer"].includes(sslMode))
    throw new JournalError("sslnegotiation=direct needs sslmode require, verify-ca or verify-full");

  const authMethods = allowedAuthMethods(given.require_auth);
  if (authMethods === undefined)
    throw new JournalError(
      `require_auth "${given.require_auth}" is not a list such as scram-sha-256,md5 or !password,!none`,
    );

  const timeoutSeconds = Number(given.connect_timeout ?? 0);
  if (!Number.isInteger(timeoutSeconds)) throw new JournalError("connect_timeout is not a whole number of seconds");

  const user = given.user ?? userInfo().username;
  const database = given.dbname ?? user;
  const hosts = hostsOf(given);
  checkSupported(given, hosts);

  const query = schema === undefined ? "" : `?schema=${schema}`;
  const location = `postgres://${user}@${hosts.map(formatHost).join(",")}/${database}${query}`;
  const connectTimeoutMs = 1000 * (timeoutSeconds > 0 ? timeoutSeconds : 3);
  const password = inUrl.get("password") ? undefined : overrides.password;
  const tls = inUrl.has("sslrootcert") || inUrl.has("sslcert") ? undefined : overrides.tls;
  const verifiesLessThanPg =
    ["prefer", "require", "verify-ca"].includes(sslMode) &&
    (given.sslmode ?? given.sslrootcert) !== undefined &&
    given.sslrootcert !== "system" &&
    inUrl.get("uselibpqcompat") !== "true" &&
    given.sslaccept === undefined &&
    tls === undefined;

  const security = { sslMode, authMethods, password, tls, verifiesLessThanPg };
  return { hosts, user, database, schema, ...security, connectTimeoutMs, home, given, location };
}

/** Returns the effective `sslmode`. Prisma's `sslaccept` can make it stricter, but never weaker. */
function sslModeOf(given: ConnectionSettings["given"]): ConnectionSettings["sslMode"] {
  const name = given.sslmode ?? (given.sslrootcert === "system" ? "verify-full" : "prefer");
  const sslMode = sslModes.find((mode) => mode === name);
  if (sslMode === undefined) throw new JournalError(`sslmode "${name}" is not one of ${sslModes.join(", ")}`);

  return given.sslaccept === "strict" && sslMode !== "disable" ? "verify-full" : sslMode;
}

/** Throws for a setting that is invalid, or that libpq would honour and this server cannot. */
function checkSupported(given: ConnectionSettings["given"], hosts: readonly PostgresHost[]): void {
  for (const [keyword, values] of Object.entries(choices)) {
    const value = given[keyword as Keyword];
    if (value !== undefined && !values.includes(value))
      throw new JournalError(`${keyword} "${value}" is not one of ${values.join(", ")}`);
  }

  if (given.gssencmode === "require")
    throw new JournalError("gssencmode is require, but GSSAPI is not supported: use sslmode");
  if (!["any", "read-write", "primary"].includes(given.target_session_attrs ?? "any"))
    throw new JournalError(
      `target_session_attrs is "${given.target_session_attrs}", but the journal needs the primary`,
    );
  if (given.requirepeer !== undefined && hosts.some(({ address }) => address.startsWith("/")))
    throw new JournalError("requirepeer is not supported: protect the socket's directory with file permissions");
  if ((given.scram_client_key ?? given.scram_server_key) !== undefined)
    throw new JournalError("scram_client_key and scram_server_key are not supported: use a password");
}

/** Formats a host and its port as in a URL. */
export function formatHost({ host, port }: PostgresHost): string {
  return `${host.startsWith("/") ? encodeURIComponent(host) : host.includes(":") ? `[${host}]` : host}:${port}`;
}

function keywordsOfUrl(url: string): Map<string, string> {
  const parts = /^postgres(?:ql)?:\/\/(?:([^/:?]*?)(?::([^/]*))?@)?([^/?@]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(url);
  if (parts === null) throw new JournalError("it must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE");

  const [, user = "", password = "", hostList = "", dbname = "", query = ""] = parts;
  const advice = "percent-encode the characters / ? @ % in a password, or use PGPASSWORD";
  const pairs = hostList.split(",").map((one) => /^(?:\[([^\]]+)\]|([^:]*))(?::(\d*))?$/.exec(one));
  if (pairs.includes(null) || dbname.includes("@"))
    throw new JournalError(`the host, port or database is malformed; ${advice}`);

  const hosts = pairs.map((pair) => pair?.[1] ?? pair?.[2] ?? "").join(",");
  const ports = pairs.some((pair) => pair?.[3]) ? pairs.map((pair) => pair?.[3] ?? "").join(",") : "";

  const keywords = Object.entries({ user, password, host: hosts, port: ports, dbname }).filter(([, value]) => value);
  for (const parameter of query.split("&").filter(Boolean).map(withSpaces)) {
    const at = parameter.indexOf("=");
    if (at < 0) throw new JournalError(`a parameter in the query has no value; ${advice}`);
    const sslMode = olderSslModes.get(parameter);
    keywords.push(sslMode === undefined ? [parameter.slice(0, at), parameter.slice(at + 1)] : ["sslmode", sslMode]);
  }

  try {
    return new Map(keywords.map(([keyword, value]) => [decodeURIComponent(keyword), decodeURIComponent(value)]));
  } catch {
    throw new JournalError(`it has an invalid percent-encoding; ${advice}`);
  }
}

/**
 * Restores the spaces that `URLSearchParams` has written as "+" in the parameter `options`. For libpq a "+" is itself,
 * so one within a value, as in `-ctimezone=GMT+3`, stays.
 */
function withSpaces(parameter: string): string {
  if (!parameter.startsWith("options=")) return parameter;
  return parameter.replace(/(?<=[=+]-c|%5C)\++|\++(?=-)/g, (signs) => " ".repeat(signs.length));
}

function keywordsOfService(name: string, { env, home }: { env: Environment; home: string }): Map<string, string> {
  const paths = [
    env["PGSERVICEFILE"] ?? `${home}/.pg_service.conf`,
    `${env["PGSYSCONFDIR"] ?? "/etc/postgresql-common"}/pg_service.conf`,
  ];
  for (const path of paths.filter((one) => existsSync(one))) {
    const lines = readFileSync(path, "utf8")
      .split("\n")
      .map((line) => line.trim());
    const start = lines.indexOf(`[${name}]`);
    if (start < 0) continue;
    const end = lines.findIndex((line, at) => at > start && line.startsWith("["));
    const settings = lines.slice(start + 1, end < 0 ? undefined : end).map((line) => /^(\w+)=(.*)$/.exec(line));
    return new Map(settings.flatMap((match) => (match === null ? [] : [[match[1]!, match[2]!]])));
  }
  throw new JournalError(`the service "${name}" is not defined in ${paths.join(" or ")}`);
}

function hostsOf(given: ConnectionSettings["given"]): PostgresHost[] {
  const addresses = given.hostaddr?.split(",") ?? [];
  const names = given.host?.split(",") ?? (addresses.length > 0 ? addresses : [""]);
  const ports = (given.port ?? "").split(",");
  if (ports.length !== 1 && ports.length !== names.length)
    throw new JournalError(`there are ${ports.length} ports for ${names.length} hosts`);

  return names.map((name, at) => {
    const port = Number((ports[at] ?? ports[0]) || 5432);
    if (!Number.isInteger(port) || port < 1 || port > 65_535)
      throw new JournalError("a port is not a number from 1 to 65535");
    const host = name || (socketDirectories.find((path) => existsSync(`${path}/.s.PGSQL.${port}`)) ?? "localhost");
    return { host, address: addresses[at] || host, port };
  });
}
