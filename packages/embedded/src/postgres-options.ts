/** Reads the options for PostgreSQL. No message quotes the URL, because it may hold a password. */
import type { EmbeddedOptions } from "@etcd-ts/server";
import { usesJournal } from "./flag-rules.ts";
import type { EtcdServerOptions, PostgresConfig } from "./server-options.ts";

/** Returns the flag that the option `postgres` stands for. Throws a TypeError for options that cannot work. */
export function journalFlagOf(given: EtcdServerOptions): { "journal-url"?: string } {
  const { postgres, schema, acceptDataLoss = false, flags } = given;
  if (schema !== undefined && (typeof schema !== "string" || schema === ""))
    throw new TypeError('schema must be a name such as "etcd"');
  if (typeof acceptDataLoss !== "boolean") throw new TypeError("acceptDataLoss must be true or false");
  if (acceptDataLoss && flags?.["backup-url"])
    throw new TypeError("acceptDataLoss cannot be used with the flag backup-url: a backup cannot follow a loss");
  if (!("postgres" in given)) return {};

  // An unset environment variable must not give each instance a private store, in which every lock is free.
  const url = typeof postgres === "object" && postgres !== null ? urlOf(postgres) : postgres;
  if (typeof url !== "string" || url === "") {
    throw new TypeError(
      "postgres must be a URL such as postgres://USER@HOST/DATABASE, or a pg configuration, but the URL is " +
        `${url === "" ? "empty" : typeof url}: leave the option out to keep the data in this process`,
    );
  }
  if (usesJournal(flags)) throw new TypeError("set either the option postgres or the flag journal-url, not both");
  return { "journal-url": url };
}

function urlOf(config: PostgresConfig): string | undefined {
  if ("href" in config) return String(config.href);
  if ("query" in config) throw new TypeError("postgres cannot share a pool or client: pass its configuration");
  if (Reflect.get(config, "stream")) throw new TypeError("postgres cannot use stream: pass a host or a Unix socket");

  const needsUrl = "connectionString" in config && config.host === undefined;
  return needsUrl ? config.connectionString : config.connectionString || "postgres://";
}

/** Returns the connection settings that the URL does not hold. */
export function overridesOf({ postgres, schema }: EtcdServerOptions): EmbeddedOptions["postgres"] {
  if (typeof postgres !== "object" || "href" in postgres) return { schema };

  const { host, port, database, user, password, ssl, options, connectionTimeoutMillis } = postgres;
  const tls = ssl === true ? {} : typeof ssl === "object" && ssl !== null ? ssl : undefined;
  const keywords = {
    host,
    port: port?.toString(),
    dbname: database,
    user,
    password: typeof password === "string" ? password : undefined,
    sslmode: sslModeOf(ssl),
    options,
    connect_timeout: connectionTimeoutMillis ? String(Math.ceil(connectionTimeoutMillis / 1000)) : undefined,
  };
  return { schema, keywords, tls, password: typeof password === "function" ? password : undefined };
}

function sslModeOf(ssl: PostgresConfig["ssl"]): string | undefined {
  if (ssl === undefined || ssl === "no-verify") return ssl;
  if (!ssl) return "disable";
  return Reflect.get(Object(ssl), "rejectUnauthorized") === false ? "no-verify" : "verify-full";
}
