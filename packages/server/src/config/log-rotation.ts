/**
 * Reads `--log-rotation-config-json`, which holds the settings of lumberjack, the Go library that rotates etcd's log.
 */

import { isObject } from "../lib/parse-json.ts";
import type { LogRotation } from "../ports/index.ts";
import { ConfigError, inContext } from "./config-error.ts";
import type { Settings } from "./settings.ts";

const bytesPerMegabyte = 1024 * 1024;
const megabytesDefault = 100;
const terminals: ReadonlySet<string> = new Set(["stderr", "stdout", "systemd/journal"]);

const fields = {
  maxsize: "number",
  maxage: "number",
  maxbackups: "number",
  localtime: "boolean",
  compress: "boolean",
} as const;

/**
 * Returns the log rotation settings, or `undefined` if rotation is off. Rejects invalid settings, and outputs without
 * exactly one file.
 */
export function readLogRotation(settings: Settings, outputs: readonly string[]): LogRotation | undefined {
  if (!settings.switch("enable-log-rotation")) return undefined;
  if (outputs.filter((output) => !terminals.has(output)).length !== 1)
    throw new ConfigError("--log-outputs requires a single file path when LogRotateConfigJSON is defined");
  const json = settings.text("log-rotation-config-json");
  const given: unknown = inContext("improperly formatted log rotation config", () => JSON.parse(json) ?? {});
  if (!isObject(given)) throw new ConfigError("invalid log rotation config: it must be a JSON object");
  const values: Partial<Record<keyof typeof fields, unknown>> = {};
  for (const [name, value] of Object.entries(given)) {
    // Go matches field names case-insensitively, and ignores null values and unknown fields.
    const field = name.toLowerCase() as keyof typeof fields;
    if (!Object.hasOwn(fields, field) || value === null) continue;
    const isRight = typeof value === fields[field] && (typeof value !== "number" || Number.isInteger(value));
    if (!isRight) throw new ConfigError(`invalid log rotation config: ${name} must be a ${fields[field]}`);
    values[field] = value;
  }
  const { maxsize = 0, maxage = 0, maxbackups = 0, localtime = false, compress = false } = values;
  return {
    sizeBytesMax: (Math.max(0, maxsize as number) || megabytesDefault) * bytesPerMegabyte,
    ageDaysMax: maxage as number,
    backupsMax: maxbackups as number,
    usesLocalTime: localtime as boolean,
    compresses: compress as boolean,
  };
}
