/**
 * Builds a `ServerConfig` from the command line, the environment and the config file. It is pure: it reads files
 * through the function passed in, prints nothing and never exits. The caller acts on the result.
 */

import { decodeDocument, readGoBoolean } from "@etcd-ts/proto";
import { redactQuotedDatabaseUrls } from "../lib/redact-url.ts";
import { suggestFlags } from "../lib/similar-names.ts";
import { quote } from "../state/membership/index.ts";
import { buildConfig } from "./build-config.ts";
import { checkSettings } from "./checks.ts";
import { lastValue, namesOf, parseCommandLine, type TypedFlag } from "./command-line.ts";
import { compats, findCompat, isLegacy, type LegacyCompat, reportedVersions } from "./compat.ts";
import { ConfigError, inContext, mistyped } from "./config-error.ts";
import { type ParseYaml, parseConfigFile } from "./config-file.ts";
import { type Environment, environmentName, readEnvironment } from "./environment.ts";
import { flagRows } from "./flag-table.ts";
import { type BuildInfo, helpText, usageText, versionText } from "./help.ts";
import { isFlagOf02, legacyRow, modernFlags } from "./legacy-flags.ts";
import { resolveRelativePaths } from "./relative-paths.ts";
import type { ServerConfig } from "./server-config.ts";
import { commandLine, resolveSettings, type SettingSource, type SourcedFlag } from "./settings.ts";

/**
 * The inputs of `parseConfig`: the command line, the environment, file access, build information and this host's
 * address.
 */
export interface ConfigInput {
  /** The command-line arguments, without the program's name. */
  readonly argv: readonly string[];
  readonly env: Environment;
  /** Reads a file, and throws if that fails. */
  readonly readFile: (path: string) => Uint8Array;
  readonly parseYaml: ParseYaml;
  readonly build: BuildInfo;
  /** This host's externally reachable address, if it is known. */
  readonly defaultHost?: string | undefined;
  /** Whether standard output and standard error are both terminals. */
  readonly isTerminal?: boolean;
  /** Whether `npm start` in a clone of etcd-ts runs this process. */
  readonly isNpmStart?: boolean;
}

/** A configuration, an error, or a text to print before exiting with 0. */
export type ConfigResult =
  | { readonly ok: true; readonly config: ServerConfig; readonly warnings: readonly string[] }
  /** A one-line error. With `exitCode` 2, the usage text follows it, as in Go's flag package. */
  | { readonly ok: false; readonly error: string; readonly exitCode: 1 | 2; readonly usage?: string }
  | { readonly help: string }
  | { readonly version: string };

const environment: SettingSource = (row) => environmentName(row.name);
const file: SettingSource = (row) => `${row.file ?? row.name} in the config file`;

/** Parses all settings, and returns the configuration or the first error. */
export function parseConfig(input: ConfigInput): ConfigResult {
  try {
    return readConfig(input);
  } catch (refusal) {
    if (!(refusal instanceof ConfigError)) throw refusal;

    const { isMistyped, unknownFlag } = refusal.form;
    const error = redactQuotedDatabaseUrls(refusal.message);
    if (!isMistyped) return { ok: false, error, exitCode: 1 };
    return { ok: false, error, exitCode: 2, usage: suggestFlags(unknownFlag, flagRows.values()) + usageText };
  }
}

function readConfig(input: ConfigInput): ConfigResult {
  const legacy = legacyCompat(input);
  const typed = parseCommandLine(input.argv, legacy && legacyRow);
  const compat = findCompat(requestedCompat(input) ?? "");
  if (typed === "help") return { help: helpText(compat ?? legacy ?? "3.7") };
  const version = lastValue(typed, "version") ?? "false";
  const wantsVersion = readGoBoolean(version);
  if (wantsVersion === undefined) throw mistyped(`invalid boolean value ${quote(version)} for -version: parse error`);
  if (wantsVersion) {
    const named = compat === undefined ? input.build.version : reportedVersions[compat];
    return { version: versionText({ ...input.build, version: named }) };
  }
  const path = lastValue(typed, "config-file") || input.env["ETCD_CONFIG_FILE"];
  return path ? fromFile(path, typed, input) : fromFlags(typed, { ...input, legacy });
}

function requestedCompat({ argv, env }: Pick<ConfigInput, "argv" | "env">): string | undefined {
  const at = argv.findLastIndex((word) => /^--?compat(?:=|$)/.test(word));
  return at < 0 ? env["ETCD_COMPAT"] : (/=(.*)/.exec(argv[at]!)?.[1] ?? argv[at + 1]);
}

/** Returns the pre-2.0 release that this command line selects, either explicitly or through flags that only 0.2 had. */
function legacyCompat({ argv, env }: ConfigInput): LegacyCompat | undefined {
  const words = namesOf(argv);
  const compat = findCompat(requestedCompat({ argv, env }) ?? "");
  if (compat !== undefined) return isLegacy(compat) ? compat : undefined;
  return words.some(isFlagOf02) ? "0.2" : undefined;
}

function fromFile(path: string, typed: readonly TypedFlag[], input: ConfigInput): ConfigResult {
  const text = inContext(`cannot read the config file ${path}`, () => decodeText(input.readFile(path)));
  const warnings: string[] = [];
  let flags: TypedFlag[];
  try {
    flags = parseConfigFile(text, { ...input, warn: (line) => warnings.push(line) });
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(`${error.message} (${path})`) : error;
  }
  const resolved = resolveRelativePaths(flags, path);
  const lost = lostRootSetting(typed, resolved, input.env);
  if (lost !== undefined)
    throw new ConfigError(
      `--${lost} would be ignored, and anybody could connect: set ${lost} in the config file ${path}`,
    );
  const note =
    "loaded server configuration, other configuration command line flags " +
    `and environment variables will be ignored if provided: ${path}`;
  return finish(
    resolved.map((flag) => ({ flag, source: file })),
    { input, warnings: [note, ...warnings] },
  );
}

/** Returns the flag that asks for authentication outside a config file, if the file itself does not. */
function lostRootSetting(
  typed: readonly TypedFlag[],
  filed: readonly TypedFlag[],
  env: Environment,
): string | undefined {
  const names = ["initial-root-password-file", "initial-root-auth"];
  if (names.some((name) => lastValue(filed, name))) return undefined;
  return names.find((name) => lastValue(typed, name) ?? env[environmentName(name)]);
}

function fromFlags(
  words: readonly TypedFlag[],
  input: ConfigInput & { legacy: LegacyCompat | undefined },
): ConfigResult {
  const { legacy } = input;
  const warnings: string[] = [];
  const warn = (line: string) => warnings.push(line);
  const typed =
    legacy === undefined
      ? words
      : [...modernFlags(words, { compat: legacy, warn }), { name: "compat", row: legacyRow("compat"), text: legacy }];
  const compat = findCompat(requestedCompat(input) ?? "") ?? legacy ?? "3.7";
  const variables = readEnvironment(input.env, { typed, compat, warn });
  const own = typed.filter((flag) => flag.row !== undefined).map((flag) => ({ flag, source: commandLine }));
  return finish([...own, ...variables.map((flag) => ({ flag, source: environment }))], { input, warnings });
}

function finish(
  given: readonly SourcedFlag[],
  { input, warnings }: { input: ConfigInput; warnings: string[] },
): ConfigResult {
  const warn = (line: string) => warnings.push(line);
  // The emulated release determines the defaults, so it is looked up before any other flag.
  const named = given.findLast(({ flag }) => flag.name === "compat")?.flag.text ?? "3.7";
  const compat = findCompat(named);
  if (compat === undefined)
    throw new ConfigError(`--compat ${named} is not a supported release (available: ${compats.join(", ")})`);
  const settings = resolveSettings(given, { compat, warn });
  const refusal = checkSettings(settings, { isFile: given.some(({ source }) => source === file) });
  if (refusal !== undefined) throw new ConfigError(refusal);

  const { env, defaultHost } = input;
  const config = buildConfig(settings, { warn, env, defaultHost, greets: greets(given, input) });

  const opensLegacyPorts = input.isNpmStart === true && isUnconfigured(given, input);
  return { ok: true, config: { ...config, opensLegacyPorts }, warnings };
}

/**
 * Returns whether a greeting replaces the routine log. A terminal alone does not show that a person is reading:
 * container runtimes and test harnesses collect the log of a configured member from one.
 */
function greets(given: readonly SourcedFlag[], input: ConfigInput): boolean {
  if (!input.isTerminal) return false;
  if (input.isNpmStart) return !given.some(({ flag }) => /^(log|debug$|enable-log)/.test(flag.name));
  return isUnconfigured(given, input);
}

function isUnconfigured(given: readonly SourcedFlag[], { argv }: ConfigInput): boolean {
  return argv.length === 0 && given.length === 0;
}

/**
 * Decodes UTF-8, or UTF-16 with or without a byte order mark (YAML starts with an ASCII character, so a zero byte
 * identifies it; YAML 1.2.2, section 5.2). Line endings become `\n`. Invalid bytes are rejected with their line number,
 * because replacing them would silently change settings.
 */
function decodeText(bytes: Uint8Array): string {
  const [first, second] = bytes;
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== undefined && second !== 0);
  const encoding = isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8";
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    const lines = text.replace(/\r\n?/g, "\n");
    // Text copied from a web page may have non-breaking spaces around its keys, which look like normal spaces.
    return lines.replace(/^[ \u00a0]*(- )?[\w-]*:?[ \u00a0]+/gm, (start) => start.replaceAll("\u00a0", " "));
  } catch {
    const good = decodeDocument(bytes).split("\ufffd", 1)[0]!;
    const line = good.split(/\r\n?|\n/).length;
    const reason = encoding === "utf-8" ? `line ${line} is not UTF-8` : "it is not valid UTF-16";
    throw new ConfigError(`${reason}: save the file as UTF-8`);
  }
}
