/**
 * Translates the command lines of releases before 2.0 into current flags. Those releases had one client and one peer
 * address, whose scheme followed from the certificates, and different names for nearly every flag. 0.2 mostly used
 * single letters.
 */
import type { TypedFlag } from "./command-line.ts";
import type { LegacyCompat } from "./compat.ts";
import { type FlagRow, flagRows } from "./flag-table.ts";

/**
 * The translation of a legacy flag: ignored, renamed to a current flag, or an address from which several current flags
 * are derived.
 */
type Meaning =
  | string
  | { readonly ignored: true; readonly isSwitch?: true }
  | { readonly name: string; readonly isSwitch?: true; readonly unit?: "s" };

const ignored = { ignored: true } as const;
const ignoredSwitch = { ignored: true, isSwitch: true } as const;

/**
 * Maps the flags of 0.4 and 0.3 to their current equivalents. Flags with an unchanged name and meaning are not listed.
 */
const meanings04: Readonly<Record<string, Meaning>> = {
  addr: "addr",
  "bind-addr": "bind-addr",
  "peer-addr": "peer-addr",
  "peer-bind-addr": "peer-bind-addr",
  "ca-file": "trusted-ca-file",
  "peer-ca-file": "peer-trusted-ca-file",
  "peer-heartbeat-interval": "heartbeat-interval",
  "peer-election-timeout": "election-timeout",
  "cluster-active-size": "active-size",
  "cluster-remove-delay": { name: "remove-delay", unit: "s" },
  "cluster-sync-interval": { name: "sync-interval", unit: "s" },
  cpuprofile: ignored,
  f: { name: "forget-data", isSwitch: true },
  force: { name: "forget-data", isSwitch: true },
  "graphite-host": ignored,
  "http-read-timeout": ignored,
  "http-write-timeout": ignored,
  "max-cluster-size": "active-size",
  "max-result-buffer": ignored,
  "max-retry-attempts": ignored,
  "retry-interval": ignored,
  snapshot: ignoredSwitch,
  trace: ignored,
  v: ignoredSwitch,
  vv: ignoredSwitch,
  "very-verbose": ignoredSwitch,
  "very-very-verbose": ignoredSwitch,
};

/** Maps the flags that only etcd 0.2 had to their current equivalents. */
const meanings02: Readonly<Record<string, Meaning>> = {
  n: "name",
  d: "data-dir",
  c: "addr",
  cl: "bind-addr",
  s: "peer-addr",
  sl: "peer-bind-addr",
  clientCAFile: "trusted-ca-file",
  clientCert: "cert-file",
  clientKey: "key-file",
  serverCAFile: "peer-trusted-ca-file",
  serverCert: "peer-cert-file",
  serverKey: "peer-key-file",
  C: "peers",
  m: ignored,
  maxsize: "active-size",
  r: ignored,
};

/** Returns whether a flag exists only in 0.2. */
export function isFlagOf02(name: string): boolean {
  return Object.hasOwn(meanings02, name) && !flagRows.has(name);
}

/**
 * Returns a `FlagRow` for a legacy flag, or else the row of the current flag with this name; undefined if neither
 * exists.
 */
export function legacyRow(name: string): FlagRow | undefined {
  const meaning = meanings02[name] ?? meanings04[name];
  if (meaning === undefined) return flagRows.get(name);
  const kind = typeof meaning !== "string" && meaning.isSwitch ? "switch" : "text";
  return { name, kind, value: "", help: "", status: "ready" };
}

const addresses = {
  client: { advertise: "advertise-client-urls", listen: "listen-client-urls", prefix: "", fallback: "127.0.0.1:4001" },
  peer: {
    advertise: "initial-advertise-peer-urls",
    listen: "listen-peer-urls",
    prefix: "peer-",
    fallback: "127.0.0.1:7001",
  },
} as const;

/** Translates a legacy command line to current flags, and calls `warn` for each flag that has no effect. */
export function modernFlags(
  typed: readonly TypedFlag[],
  { compat, warn }: { compat: LegacyCompat; warn: (line: string) => void },
): TypedFlag[] {
  const renamed: TypedFlag[] = [];
  for (const flag of typed) {
    const meaning = meanings02[flag.name] ?? meanings04[flag.name] ?? flag.name;
    if (typeof meaning === "string") renamed.push({ ...flag, name: meaning, row: flagRows.get(meaning) });
    else if ("name" in meaning) renamed.push(modern(meaning.name, `${flag.text}${meaning.unit ?? ""}`));
    else warn(`--${flag.name} has no effect in this server, even with --compat ${compat}`);
  }
  const textOf = (name: string) => renamed.findLast((flag) => flag.name === name)?.text;
  const made = [...urlsOf("client", textOf), ...urlsOf("peer", textOf), ...clientCertificates(textOf)];
  return [...renamed.filter(({ name }) => !(name in addressNames)), ...made];
}

const addressNames = { addr: 0, "bind-addr": 0, "peer-addr": 0, "peer-bind-addr": 0 };

type ValueOf = (name: string) => string | undefined;

function urlsOf(side: keyof typeof addresses, textOf: ValueOf): TypedFlag[] {
  const { advertise, listen, prefix, fallback } = addresses[side];
  if (textOf(listen) !== undefined) return [];
  const scheme = (textOf(`${prefix}cert-file`) ?? "") === "" ? "http" : "https";
  const address = textOf(`${prefix}addr`) || fallback;
  const port = address.slice(address.lastIndexOf(":"));
  const bind = textOf(`${prefix}bind-addr`) || address;
  const bound = /:\d+$/.test(bind) ? bind : `${bind}${port}`;
  return [modern(advertise, `${scheme}://${address}`), modern(listen, `${scheme}://${bound}`)];
}

/** Returns the flags that require client certificates, which setting a CA file implied in old releases. */
function clientCertificates(textOf: ValueOf): TypedFlag[] {
  return ["", "peer-"]
    .filter((prefix) => (textOf(`${prefix}trusted-ca-file`) ?? "") !== "")
    .map((prefix) => modern(`${prefix}client-cert-auth`, "true"));
}

function modern(name: string, text: string): TypedFlag {
  return { name, row: flagRows.get(name), text };
}
