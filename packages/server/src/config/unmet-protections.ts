/**
 * Finds security and backup settings that do nothing, or less than they seem to, because of another setting. They are
 * warnings, because etcd and earlier releases start with them.
 */
import { isSecure } from "../state/membership/index.ts";
import { type FlagName, flagRows } from "./flag-table.ts";
import type { Settings } from "./settings.ts";

/** Yields one warning for each such setting. */
export function* unmetProtections(settings: Settings): Generator<string> {
  yield* plaintextListeners(settings);

  const verifiesPeers = settings.switch("peer-client-cert-auth") || settings.text("peer-trusted-ca-file") !== "";
  if (settings.list("peer-cert-allowed-cn").length > 0 && !verifiesPeers)
    yield "--peer-cert-allowed-cn does not restrict incoming connections without --peer-client-cert-auth";

  if (settings.text("auth-token").startsWith("simple,"))
    yield "the options in --auth-token have no effect on simple tokens: set their lifetime with --auth-token-ttl";

  for (const { flags, needs, isMet } of requirements(settings))
    for (const flag of flags)
      if (!isMet && !settings.hasDefault(flagRows.get(flag)!)) yield `--${flag} has no effect without ${needs}`;
}

function* plaintextListeners(settings: Settings): Generator<string> {
  for (const flag of ["listen-client-urls", "listen-client-http-urls", "listen-peer-urls"] as const) {
    const prefix = flag === "listen-peer-urls" ? "peer-" : "";
    const hasCertificate = settings.text(`${prefix}cert-file`) !== "" || settings.switch(`${prefix}auto-tls`);

    for (const { text } of settings.urls(flag).filter((url) => !isSecure(url))) {
      const start = "scheme is http or unix while";
      if (hasCertificate) yield `${start} key and cert files are present; ignoring key and cert files: ${text}`;

      if (settings.switch(`${prefix}client-cert-auth`))
        yield `${start} --${prefix}client-cert-auth is enabled; ignoring client cert auth for this URL: ${text}`;
      else if (settings.text(`${prefix}trusted-ca-file`) !== "")
        yield `${start} --${prefix}trusted-ca-file is set; no certificate is required for this URL: ${text}`;
    }
  }
}

/** Returns the flags that depend on another setting, and whether that setting is present. */
function requirements(settings: Settings): { flags: FlagName[]; needs: string; isMet: boolean }[] {
  const listeners = ["client", "client-http", "peer", "metrics"] as const;
  const hasBackup = settings.text("backup-url") !== "";

  return [
    {
      flags: ["backup-interval", "backup-snapshot-interval", "backup-retention"],
      needs: "--backup-url: nothing is backed up",
      isMet: hasBackup,
    },
    {
      flags: ["backup-key-file"],
      needs: "--backup-url or --replica-of: it encrypts neither the data directory nor snapshot files",
      isMet: hasBackup || settings.text("replica-of") !== "",
    },
    {
      flags: ["audit-log-reads", "audit-log-max-size", "audit-log-max-backups", "audit-log-on-failure"],
      needs: "--audit-log: nothing is audited",
      isMet: settings.text("audit-log") !== "",
    },
    {
      flags: ["cipher-suites", "tls-min-version", "tls-max-version"],
      needs: "an https listen URL: nothing is encrypted",
      isMet: listeners.some((kind) => settings.urls(`listen-${kind}-urls`).some(isSecure)),
    },
    {
      flags: ["auth-token-ttl"],
      needs: "simple tokens: set the lifetime of a JWT with ttl= in --auth-token",
      isMet: !settings.text("auth-token").startsWith("jwt"),
    },
  ];
}
