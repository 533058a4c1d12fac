/** The flags of `etcd` that an embedded server refuses or ignores. It supports all others. */
import { flagRows } from "@etcd-ts/server";
import type { EtcdServerOptions } from "./server-options.ts";

/** The normalized options of a server, and whether they are those of `startCluster`. */
export type FlagContext = Pick<EtcdServerOptions, "flags" | "dataDir"> & { readonly isCluster: boolean };

const noRemotePeers =
  "an embedded member cannot reach members in other processes. To share data between processes, use the option " +
  "postgres, or run etcd as a server. For a cluster in one process, use EtcdServer.startCluster";

const joiningFlags = ["join", "discovery", "discovery-srv", "discovery-token", "discovery-endpoints", "peers"];
const logFlags = /^(log-.*|logger|debug|enable-log-rotation)$/;
const peerFlags = /^(listen-peer-urls|join-token-file|name-servers|discovery-.*|(experimental-)?peer-.*)$/;

/** Returns whether the servers with these flags keep their log in PostgreSQL. */
export function usesJournal(flags: EtcdServerOptions["flags"]): boolean {
  return Boolean(flags?.["journal-url"]);
}

/** Returns why a server cannot start with this flag and what to use instead, or undefined if it can. */
export function whyRefused(flag: string, { flags = {}, dataDir, isCluster }: FlagContext): string | undefined {
  const value = String(flags[flag]);
  if (value === "") return undefined;
  if (joiningFlags.includes(flag)) return noRemotePeers;

  switch (flag) {
    case "bootstrap-expect":
      return Number(value) === 0 ? undefined : noRemotePeers;
    case "initial-cluster-state":
      return value === "existing" && dataDir === undefined && !usesJournal(flags) ? noRemotePeers : undefined;
    case "compat":
      return value.startsWith("0.") ? "run the etcd command to emulate a release before 2.0" : undefined;
    case "config-file":
      return "pass the file's settings in the option flags";
    case "initial-cluster": {
      const names = new Set(value.split(",").map((member) => member.split("=")[0]));
      return names.size > 1 && !isCluster && !usesJournal(flags) ? noRemotePeers : undefined;
    }
    default:
      return undefined;
  }
}

/** Returns why this flag has no effect, or undefined if it has one. */
export function whyIgnored(flag: string, { flags = {}, dataDir, isCluster }: FlagContext): string | undefined {
  if (logFlags.test(flag)) return "the option log gets every entry";
  if (peerFlags.test(flag)) return "it opens no peer port";
  if (usesJournal(flags) && flagRows.get(flag)?.onJournal === "ignored") return "on PostgreSQL, it does not use Raft";

  switch (flag) {
    case "io-threads":
      return Number(flags[flag]) === 0 ? undefined : "it starts no I/O threads";
    case "memory-limit":
      return flags[flag] === "off" ? undefined : "it shares the memory of its process";
    case "wal-dir":
      return dataDir === undefined ? "without dataDir, all data is in memory" : undefined;
    case "name":
    case "initial-cluster":
    case "initial-advertise-peer-urls":
      return isCluster ? "the members of a cluster are named m1, m2 and so on" : undefined;
    case "cert-file":
    case "auto-tls": {
      const isUnused = Boolean(flags[flag]) && !Object.values(flags).some((value) => /(https|unixs):/.test(`${value}`));
      return isUnused ? "connections are not encrypted unless listen-client-urls has an https:// URL" : undefined;
    }
    default:
      return undefined;
  }
}
