/** The feature gates of etcd 3.7 and 3.8, and how this server handles each. */
import type { Settings } from "./settings.ts";

interface Gate {
  /** Whether the gate is enabled by default. The defaults are etcd's, except for the lease checkpoint gates. */
  readonly on: boolean;
  /**
   * The explanation that is logged if the gate is set to its non-default value, which has no effect; absent if both
   * values work.
   */
  readonly missed?: string;
}

const gates: Readonly<Record<string, Gate>> = {
  AllAlpha: { on: false, missed: "enable each feature gate by name" },
  AllBeta: { on: false },
  StopGRPCServiceOnDefrag: { on: false, missed: "clients stay connected while a member is defragmented" },
  InitialCorruptCheck: { on: false },
  CompactHashCheck: { on: false },
  TxnModeWriteWithSharedBuffer: { on: true },
  LeaseCheckpoint: { on: true, missed: "long leases are always checkpointed, unless a member runs Go etcd" },
  LeaseCheckpointPersist: { on: true, missed: "long leases are always checkpointed, unless a member runs Go etcd" },
  SetMemberLocalAddr: { on: false },
  FastLeaseKeepAlive: { on: true },
  PriorityRequest: { on: false, missed: "requests are not prioritized" },
  NonBlockingDefrag: { on: true, missed: "the gate does not change how this server defragments" },
};

const betaGates: ReadonlySet<string> = new Set([
  "AllBeta",
  "TxnModeWriteWithSharedBuffer",
  "FastLeaseKeepAlive",
  "NonBlockingDefrag",
]);

/** A feature gate as it is reported in metrics. */
export interface Feature {
  readonly name: string;
  readonly stage: "ALPHA" | "BETA";
  readonly isEnabled: boolean;
}

/**
 * Returns every feature gate and whether it is enabled. A gate that has no effect in this server is reported with its
 * default value.
 */
export function readFeatures(settings: Settings): Feature[] {
  const given = settings.gates("feature-gates");
  return Object.entries(gates).map(([name, { on, missed }]) => ({
    name,
    stage: betaGates.has(name) ? "BETA" : "ALPHA",
    isEnabled: missed === undefined ? (given.get(name) ?? on) : on,
  }));
}

/** Returns an error for gate names that etcd does not know, and for settings that it does not allow. */
export function checkGates(settings: Settings): string | undefined {
  const given = settings.gates("feature-gates");
  const unknown = [...given.keys()].find((name) => !Object.hasOwn(gates, name));
  if (unknown !== undefined) return `unrecognized feature gate: ${unknown}`;
  if (given.get("LeaseCheckpointPersist") === true && given.get("LeaseCheckpoint") !== true)
    return "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint";
  return undefined;
}

/** Logs a warning for each feature gate that is set to a value which has no effect in this server. */
export function noteGates(settings: Settings, warn: (line: string) => void): void {
  for (const [name, on] of settings.gates("feature-gates")) {
    const { on: usual, missed } = gates[name]!;
    if (on !== usual && missed !== undefined)
      warn(`feature gate ${name}=${on} has no effect in this server: ${missed}`);
  }
}
