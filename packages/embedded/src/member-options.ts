/** Converts the public server options to the options of an embedded member. */

import type { EmbeddedOptions } from "@etcd-ts/server";
import { overridesOf } from "./postgres-options.ts";
import type { EtcdServerOptions, LogEntry } from "./server-options.ts";

/** Returns the member options for the given server options. */
export function memberOptionsOf(options: EtcdServerOptions): EmbeddedOptions {
  const { dataDir, listen, flags, log, acceptDataLoss, onFailure, onWarning } = options;
  return {
    dataDir,
    flags,
    listen: addressOf(listen),
    postgres: overridesOf(options),
    acceptsLoss: acceptDataLoss,
    log: log && loggerOf(log),
    onFatal: onFailure,
    warn: onWarning,
  };
}

function addressOf(listen: EtcdServerOptions["listen"]): string | undefined {
  if (listen === undefined || listen === false) return undefined;
  return typeof listen === "string" ? listen : `127.0.0.1:${listen === true ? 0 : listen}`;
}

function loggerOf(log: NonNullable<EtcdServerOptions["log"]>): NonNullable<EmbeddedOptions["log"]> {
  const write =
    (level: LogEntry["level"]) =>
    (message: string, fields: LogEntry["fields"] = {}) =>
      log({ level, message, fields });
  return { debug: write("debug"), info: write("info"), warn: write("warn"), error: write("error") };
}
