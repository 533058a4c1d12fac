/**
 * Gauges that identify the server and cluster versions, the member and its features. Dashboards join on their labels.
 */
import type { Metrics } from "../../ports/index.ts";

/**
 * The values that the version metrics export: the etcd release, the runtime version, the member ID, and the features of
 * `--feature-gates`.
 */
export interface RunningVersion {
  readonly serverVersion: string;
  readonly runtimeVersion: string;
  readonly memberId: bigint;
  readonly features: readonly { readonly name: string; readonly stage: string; readonly isEnabled: boolean }[];
}

/**
 * Declares `etcd_server_version`, `etcd_server_go_version` (which reports the runtime's version), `etcd_server_id` and
 * `etcd_server_feature_enabled`.
 */
export function declareVersionMetrics(
  metrics: Metrics,
  { serverVersion, runtimeVersion, memberId, features }: RunningVersion,
): void {
  const one = (name: string, help: string, labels: Record<string, string>) =>
    metrics.gauge({ name, help, labels }).set(1);

  for (const { name, stage, isEnabled } of features) {
    const help = "Whether or not a feature is enabled. 1 is enabled, 0 is not.";
    metrics.gauge({ name: "etcd_server_feature_enabled", help, labels: { name, stage } }).set(isEnabled ? 1 : 0);
  }

  one("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", {
    server_version: serverVersion,
  });

  const goHelp = "Which Go version server is running with. 1 for 'server_go_version' label with current version.";
  one("etcd_server_go_version", goHelp, { server_go_version: runtimeVersion });
  one("etcd_server_id", "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.", {
    server_id: memberId.toString(16),
  });
}

/** Returns a function that sets `etcd_cluster_version` to 1 for the given version, and to 0 for the previous one. */
export function createClusterVersionGauge(metrics: Metrics): (version: string) => void {
  let current: string | undefined;
  const gauge = (version: string) =>
    metrics.gauge({
      name: "etcd_cluster_version",
      help: "Which version is running. 1 for 'cluster_version' label with current cluster version",
      labels: { cluster_version: version.split(".").slice(0, 2).join(".") },
    });
  return (version) => {
    if (current !== undefined) gauge(current).set(0);
    gauge(version).set(1);
    current = version;
  };
}
