/**
 * Creates a client from the endpoint, TLS and authentication flags.
 */
import { RawClient, type Transport } from "@etcd-ts/client";
import type { FlagValues } from "../cli/index.ts";
import { ExitError, exitCodes, failCommand, type Shell, usageError } from "../ports/index.ts";
import { fileErrorText } from "../text/index.ts";

/**
 * A cluster and its connection settings. They come from the global flags, or from `--dest-…` for a destination cluster.
 */
export interface Cluster {
  readonly endpoints: readonly string[];
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  readonly serverName: string;
  readonly isInsecure: boolean;
  readonly insecureSkipVerify: boolean;
  readonly auth: Identity | undefined;
}

type Identity = { readonly username: string; readonly password: string } | { readonly token: string };

interface Prompting {
  /** The stream for the password prompt. Default: standard output. */
  readonly promptStream?: "out" | "err";
}

/** Reads the global flags that describe a cluster. */
export async function clusterOf(flags: FlagValues, shell: Shell, prompting: Prompting = {}): Promise<Cluster> {
  const file = (name: string): string => {
    const path = flags.text(name);
    if (path === "" && flags.isSet(name)) throw usageError(`empty string is passed to --${name} option`);
    return path;
  };

  const domain = flags.text("discovery-srv");
  const takesInsecure = flags.isOn("insecure-discovery");
  const isOverridden = flags.isSet("override-endpoints");
  // Scripts that join endpoints leave a comma at the end, so skip empty items.
  const listed = flags.list(isOverridden ? "override-endpoints" : "endpoints");
  let endpoints = listed.map((endpoint) => endpoint.trim()).filter((endpoint) => endpoint !== "");
  if (domain !== "" && !isOverridden) {
    const found = await shell.discover(domain, flags.text("discovery-srv-name")).catch(failCommand);
    const taken = found.filter((endpoint) => takesInsecure || !endpoint.startsWith("http://"));
    for (const one of found) if (!taken.includes(one)) shell.err(`ignoring discovered insecure endpoint "${one}"\n`);
    if (taken.length > 0) endpoints = taken;
  }

  const token = flags.text("auth-jwt-token");
  return {
    endpoints,
    cert: file("cert"),
    key: file("key"),
    cacert: file("cacert"),
    serverName: takesInsecure ? "" : domain,
    isInsecure: flags.isOn("insecure-transport"),
    insecureSkipVerify: flags.isOn("insecure-skip-tls-verify"),
    auth:
      token !== ""
        ? { token }
        : await fetchIdentity(
            { user: flags.text("user"), password: flags.text("password"), prompt: "Password: ", ...prompting },
            shell,
          ),
  };
}

/**
 * Returns the credentials from `user` (`name` or `name:password`) and `password`. Prompts if neither contains a
 * password.
 */
export async function fetchIdentity(
  {
    user,
    password,
    prompt,
    promptStream,
  }: Prompting & { readonly user: string; readonly password: string; readonly prompt: string },
  shell: Shell,
): Promise<Identity | undefined> {
  if (user === "") return undefined;
  if (password !== "") return { username: user, password };
  const cut = user.indexOf(":");
  if (cut >= 0) return { username: user.slice(0, cut), password: user.slice(cut + 1) };
  return { username: user, password: await shell.promptSecret(prompt, promptStream) };
}

/** The connection timeouts from the global flags. */
export interface Timeouts {
  readonly dialTimeoutMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
}

/** Creates a client, which connects on its first call. */
export async function connectTo(
  cluster: Cluster,
  { shell, patience }: { shell: Shell; patience: Timeouts },
): Promise<RawClient> {
  if (cluster.endpoints.length === 0) {
    throw new ExitError(exitCodes.badConnection, "etcdclient: no available endpoints");
  }
  const { cert, cacert, serverName, isInsecure, insecureSkipVerify, auth } = cluster;
  const isSecure = cert !== "" || cacert !== "" || serverName !== "" || insecureSkipVerify || !isInsecure;
  const transport = openTransport(cluster, shell);

  const options = {
    endpoints: cluster.endpoints,
    connectTimeoutMs: patience.dialTimeoutMs,
    keepaliveIntervalMs: patience.keepaliveIntervalMs,
    keepaliveTimeoutMs: patience.keepaliveTimeoutMs,
    ports: { ...shell.clientPorts, transport },
    // The transport loads the certificates. The empty `tls` only selects TLS for endpoints without a scheme.
    ...(isSecure && { tls: {} }),
    ...(auth && { auth }),
    // Suppress warnings: Go's etcdctl prints none for TLS flags with an http:// endpoint, and scripts read stderr.
    onWarning: () => {},
  };
  try {
    return new RawClient(options);
  } catch (error) {
    // A RangeError means invalid endpoints. Anything else is a bug.
    if (!(error instanceof RangeError)) throw error;

    // Like Go's etcdctl, go on with the other endpoints.
    const endpoints = cluster.endpoints.filter((endpoint) => endpoint !== error.cause);
    if (endpoints.length === 0 || endpoints.length === cluster.endpoints.length)
      throw new ExitError(exitCodes.badConnection, error.message);
    shell.err(`Warning: ${error.message}\n`);
    return connectTo({ ...cluster, endpoints }, { shell, patience });
  }
}

function openTransport(cluster: Cluster, shell: Shell): Transport {
  try {
    return shell.openTransport(cluster);
  } catch (error) {
    throw usageError(fileErrorText(error as Error));
  }
}
