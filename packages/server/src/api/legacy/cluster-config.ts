/**
 * The cluster configuration of etcd 0.4 (`activeSize`, `removeDelay` and `syncInterval`), stored as JSON in a key under
 * `_etcd`. Each setting has a minimum, to which lower values are raised.
 */
import { Request } from "@etcd-ts/proto";
import { parseObject } from "../../lib/parse-json.ts";
import { clusterConfigPath } from "../../state/v2/index.ts";
import type { V2Member } from "../v2/index.ts";

/** The configuration of a 0.4 cluster; times in seconds. */
export interface ClusterConfig {
  /** Maximum number of machines that take part in consensus. Further machines become standbys. */
  readonly activeSize: number;
  /** How long a machine may be unreachable before it is removed. */
  readonly removeDelay: number;
  /** Interval in seconds at which a standby machine polls the cluster. */
  readonly syncInterval: number;
}

const defaults: ClusterConfig = { activeSize: 9, removeDelay: 1800, syncInterval: 5 };
const least: ClusterConfig = { activeSize: 3, removeDelay: 2, syncInterval: 1 };

/** Returns the current cluster configuration, with defaults for unset fields. */
export function readClusterConfig(member: V2Member): ClusterConfig {
  return changedConfig(defaults, parseObject(member.peek(clusterConfigPath)?.value ?? "") ?? {});
}

/** Returns `config` updated with the numeric values in `fields`. A value below its minimum is raised to the minimum. */
export function changedConfig(config: ClusterConfig, fields: Readonly<Record<string, unknown>>): ClusterConfig {
  const field = (name: keyof ClusterConfig): number => {
    const value = fields[name];
    return Math.max(typeof value === "number" ? value : config[name], least[name]);
  };
  return {
    activeSize: Math.trunc(field("activeSize")),
    removeDelay: field("removeDelay"),
    syncInterval: field("syncInterval"),
  };
}

/** Returns the request to propose in order to store a configuration. */
export function recordClusterConfig(config: ClusterConfig): Request {
  return Request.create({ method: "PUT", path: clusterConfigPath, val: JSON.stringify(config) });
}

/** Returns the request that stores a new cluster's initial configuration, with defaults for omitted fields. */
export function recordFirstClusterConfig(config: Partial<ClusterConfig> = {}): Request {
  return recordClusterConfig(changedConfig(defaults, { ...config }));
}
