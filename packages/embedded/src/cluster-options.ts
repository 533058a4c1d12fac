/** Derives the options of each member of an embedded cluster from the cluster's options. */
import { usesJournal } from "./flag-rules.ts";
import type { EtcdServerOptions } from "./server-options.ts";

const sizeMax = 9;
/**
 * Default Raft timeouts in ms. They can be short: there is no network latency, and a busy process delays all members
 * alike.
 */
const raftTimeouts = { "heartbeat-interval": 10, "election-timeout": 100 };

/**
 * Returns the options of each member. Throws a RangeError for an invalid size, or if several members would share a
 * fixed port.
 */
export function embeddedCluster(size: number, options: EtcdServerOptions): EtcdServerOptions[] {
  if (!Number.isInteger(size) || size < 1 || size > sizeMax)
    throw new RangeError(`a cluster has 1 to ${sizeMax} members, not ${size}`);

  const { dataDir, listen, flags } = options;
  if (size > 1 && listen !== undefined && typeof listen !== "boolean" && !/(^|:)0$/.test(String(listen)))
    throw new RangeError(`${size} members cannot share the port of ${listen}: let them listen on free ones`);

  const names = Array.from({ length: size }, (_, at) => `m${at + 1}`);
  const initialCluster = names.map((name) => `${name}=${peerUrlOf(name)}`).join(",");
  const timeouts = usesJournal(flags) ? {} : raftTimeouts;
  const walDir = flags?.["wal-dir"];

  return names.map((name) => ({
    ...options,
    ...(dataDir !== undefined && { dataDir: `${dataDir}/${name}` }),
    flags: {
      ...timeouts,
      ...flags,
      ...(Boolean(walDir) && size > 1 && { "wal-dir": `${walDir}/${name}` }),
      name,
      "initial-cluster": initialCluster,
      "initial-advertise-peer-urls": peerUrlOf(name),
    },
  }));
}

function peerUrlOf(name: string): string {
  return `http://${name}.embedded:2380`;
}
