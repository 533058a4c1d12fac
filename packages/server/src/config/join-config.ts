/** Reads `--join`, `--bootstrap-expect` and the settings that authenticate joining. */
import type { JoinConfig, PeerAuthConfig } from "../features/joining/index.ts";
import { canConnectTo, isSecure } from "../state/membership/index.ts";
import { isLegacy } from "./compat.ts";
import { ConfigError } from "./config-error.ts";
import { discovers } from "./discovery-config.ts";
import type { Settings } from "./settings.ts";

/** Returns the peers to join, or undefined without `--join`. */
export function readJoin(settings: Settings, warn: (line: string) => void): JoinConfig | undefined {
  const urls = settings.urls("join");
  const bootstrapExpect = settings.number("bootstrap-expect");
  if (urls.length === 0 && bootstrapExpect !== 0) throw new ConfigError("--bootstrap-expect needs --join");
  if (urls.length === 0) return undefined;
  const conflict = conflictOf(settings);
  if (conflict !== undefined) throw new ConfigError(`--join cannot be used with ${conflict}`);
  const unusable = urls.find((url) => !canConnectTo(url));
  if (unusable !== undefined) throw new ConfigError(`--join takes peer URLs, and cannot connect to ${unusable.text}`);
  // A single URL with a DNS name is exempt from the next check, because the name may resolve to all members.
  const isOneName = urls.length === 1 && urls.every(({ host }) => /^[^:]*[a-z][^:]*$/i.test(host));
  // So is a cluster that restores its backup: it may have shrunk since its bootstrap.
  const mayHaveShrunk = urls.length > 1 && settings.switch("bootstrap-from-backup");
  if (bootstrapExpect > urls.length + 1 && !isOneName && !mayHaveShrunk)
    throw new ConfigError(
      `--bootstrap-expect ${bootstrapExpect} needs the peer URLs of all initial members in --join; ` +
        "if the cluster has shrunk, lower it to the number of members",
    );
  for (const name of ["initial-cluster", "initial-cluster-state"] as const)
    if (settings.isSet(name)) warn(`--${name} has no effect with --join`);
  return { urls: urls.map(({ text }) => text), bootstrapExpect };
}

function conflictOf(settings: Settings): string | undefined {
  if (settings.text("journal-url") !== "") return "--journal-url, whose servers need no membership changes";
  if (isLegacy(settings.compat)) return `--compat ${settings.compat}: use --peers`;
  if (settings.switch("force-new-cluster")) return "--force-new-cluster: run `etcdutl recover --keep this` instead";
  return discovers(settings) ? "discovery" : undefined;
}

/** Returns the settings that authenticate membership requests on the peer port. */
export function readPeerAuth(settings: Settings): PeerAuthConfig {
  const verifies = settings.switch("peer-client-cert-auth") || settings.text("peer-trusted-ca-file") !== "";
  return {
    tokenFile: settings.text("join-token-file") || undefined,
    hasMutualTls: verifies && settings.urls("listen-peer-urls").every(isSecure),
    hasClientCertAuth: settings.switch("client-cert-auth") || settings.text("trusted-ca-file") !== "",
  };
}
