/** Reads `--join`, `--bootstrap-expect` and the settings that authenticate joining. */
import type { JoinConfig, PeerAuthConfig } from "../features/joining/index.ts";
import { canConnectTo, isSecure, type Parsed } from "../state/membership/index.ts";
import { isLegacy } from "./compat.ts";
import { discovers } from "./discovery-config.ts";
import type { Settings } from "./settings.ts";

const refuse = (error: string) => ({ ok: false, error }) as const;

/** Returns the peers to join, or undefined without `--join`. */
export function readJoin(settings: Settings, warn: (line: string) => void): Parsed<JoinConfig | undefined> {
  const urls = settings.urls("join");
  const bootstrapExpect = settings.number("bootstrap-expect");
  if (urls.length === 0)
    return bootstrapExpect === 0 ? { ok: true, value: undefined } : refuse("--bootstrap-expect needs --join");
  const conflict = conflictOf(settings);
  if (conflict !== undefined) return refuse(`--join cannot be used with ${conflict}`);
  const unusable = urls.find((url) => !canConnectTo(url));
  if (unusable !== undefined) return refuse(`--join takes peer URLs, and cannot connect to ${unusable.text}`);
  // A single URL with a DNS name is exempt from the next check, because the name may resolve to all members.
  const isOneName = urls.length === 1 && urls.every(({ host }) => /^[^:]*[a-z][^:]*$/i.test(host));
  // So is a cluster that restores its backup: it may have shrunk since its bootstrap.
  const mayHaveShrunk = urls.length > 1 && settings.switch("bootstrap-from-backup");
  if (bootstrapExpect > urls.length + 1 && !isOneName && !mayHaveShrunk)
    return refuse(
      `--bootstrap-expect ${bootstrapExpect} needs the peer URLs of all initial members in --join; ` +
        "if the cluster has shrunk, lower it to the number of members",
    );
  for (const name of ["initial-cluster", "initial-cluster-state"] as const)
    if (settings.isSet(name)) warn(`--${name} has no effect with --join`);
  return { ok: true, value: { urls: urls.map(({ text }) => text), bootstrapExpect } };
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
