/** The flags of `etcd gateway start`, a TCP proxy in front of the members. Source: etcd 3.7's command of that name. */
import { readGoBoolean } from "@etcd-ts/proto";
import { parseGoDuration } from "../lib/go-duration.ts";
import { ConfigError } from "./config-error.ts";
import { parseSubcommandLine, splitListFlag } from "./subcommand-line.ts";

/** Settings of a gateway, read from its command line. */
export interface GatewayConfig {
  readonly listenAddr: { readonly host: string; readonly port: number };
  readonly endpoints: readonly { readonly host: string; readonly port: number }[];
  /** The domain whose SRV records list the endpoints; if empty, `endpoints` is used. */
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  /** Accept discovered endpoints without verifying their TLS certificate against the domain. */
  readonly insecureDiscovery: boolean;
  readonly trustedCaFile: string;
  readonly retryDelayMs: number;
}

/** The usage text of `etcd gateway`, printed for `--help` and after a usage error. */
export const gatewayUsage = `Usage:
  etcd gateway start [flags]

Flags:
  --listen-addr string          address to listen on (default "127.0.0.1:23790")
  --endpoints strings           comma-separated member endpoints (default [127.0.0.1:2379])
  --discovery-srv string        DNS domain whose SRV records list the endpoints
  --discovery-srv-name string   suffix of the service name in DNS SRV discovery
  --insecure-discovery          accept discovered endpoints without TLS verification
  --trusted-ca-file string      CA file for verifying the certificates of discovered endpoints
  --retry-delay duration        delay before retrying a failed endpoint (default 1m0s)
`;

const defaults = {
  "listen-addr": "127.0.0.1:23790",
  endpoints: "127.0.0.1:2379",
  "discovery-srv": "",
  "discovery-srv-name": "",
  "insecure-discovery": "false",
  "trusted-ca-file": "",
  "retry-delay": "1m0s",
} as const;
type FlagName = keyof typeof defaults;

/** Parses the arguments after `etcd gateway`; returns "help" if help is requested. */
export function parseGatewayCommand(words: readonly string[], warn?: (line: string) => void): GatewayConfig | "help" {
  if (words.includes("--help") || words.includes("-h") || words.length === 0) return "help";
  const texts: Record<FlagName, string> = { ...defaults };
  const endpoints: string[] = [];
  const asked = parseSubcommandLine(words, {
    command: "etcd gateway",
    isFlag: (name): name is FlagName => Object.hasOwn(defaults, name),
    isSwitch: (name) => name === "insecure-discovery",
    warn,
    set(name, text) {
      // A repeated list flag adds to the list.
      if (name === "endpoints") endpoints.push(text);
      texts[name] = name === "endpoints" ? endpoints.join(",") : text;
    },
  });
  if (asked !== "start") throw new ConfigError(`unknown command "${words[0]}" for "etcd gateway"`);
  return readValues(texts);
}

function readValues(texts: Record<FlagName, string>): GatewayConfig {
  const listenAddr = hostAndPort(texts["listen-addr"]);
  if (listenAddr === undefined) throw new ConfigError(`failed to validate listen address: ${texts["listen-addr"]}`);
  const endpoints = [];
  for (const text of splitListFlag(texts.endpoints)) {
    const endpoint = hostAndPort(text.replace(/^(?:[a-z]+:)?\/\/(?:[^/?#]*@)?([^/?#]+).*$/i, "$1"));
    if (endpoint === undefined) throw new ConfigError(`error parsing endpoint "${text}"`);
    endpoints.push(endpoint);
  }
  if (endpoints.length === 0 && texts["discovery-srv"] === "") throw new ConfigError("no endpoints found");

  const isOwn = endpoints.some(({ host, port }) => host === listenAddr.host && port === listenAddr.port);
  if (isOwn && texts["discovery-srv"] === "") {
    throw new ConfigError(`endpoint ${texts["listen-addr"]} should not be the gateway's listen address`);
  }
  const retryDelay = parseGoDuration(texts["retry-delay"]);
  if (retryDelay === undefined) throw new ConfigError(`invalid duration "${texts["retry-delay"]}" for --retry-delay`);
  const insecureDiscovery = readGoBoolean(texts["insecure-discovery"]);
  if (insecureDiscovery === undefined)
    throw new ConfigError(`invalid value "${texts["insecure-discovery"]}" for --insecure-discovery`);
  return {
    listenAddr,
    endpoints,
    discoverySrv: texts["discovery-srv"],
    discoverySrvName: texts["discovery-srv-name"],
    insecureDiscovery,
    trustedCaFile: texts["trusted-ca-file"],
    retryDelayMs: retryDelay,
  };
}

function hostAndPort(text: string): { host: string; port: number } | undefined {
  const [, inBrackets, plain, digits] = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  const port = Number(digits);
  return digits === undefined || port > 65_535 ? undefined : { host: inBrackets ?? plain ?? "", port };
}
