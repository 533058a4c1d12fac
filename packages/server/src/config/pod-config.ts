/** Reads the environment variables through which the Helm chart and Kubernetes describe a pod to `etcd statefulset`. */
import { parseJson } from "../lib/parse-json.ts";
import { ConfigError } from "./config-error.ts";

/** A pod of a StatefulSet, and the settings for reaching the Kubernetes API. */
export interface PodConfig {
  readonly namespace: string;
  readonly ordinal: number;
  /** The flags that give the member its name and URLs. */
  readonly flags: readonly string[];
  peerUrlOf(ordinal: number): string;
  /** Returns the name of the pod whose peer URL has this host name; undefined for any other host. */
  podOf(host: string): string | undefined;
  /** The arguments of `etcdutl snapshot restore`, if a new cluster starts from a backup. */
  readonly restoreArgs: readonly string[] | undefined;
  /**
   * Returns root's password for a new cluster; undefined if none is set. It is a function to keep it out of
   * configuration dumps.
   */
  readonly rootPassword: (() => string) | undefined;
  /** The URL of the StatefulSet's scale subresource. */
  readonly scaleUrl: string;
  /** The URL of the pods in the StatefulSet's namespace. */
  readonly podsUrl: string;
  /** The directory with the service account's `token` and `ca.crt`. */
  readonly serviceAccountDir: string;
}

const required = [
  "POD_NAME",
  "POD_NAMESPACE",
  "MEMBER_PEER_URL",
  "MEMBER_CLIENT_URL",
  "SERVICE_ACCOUNT_DIR",
  "KUBERNETES_SERVICE_HOST",
  "KUBERNETES_SERVICE_PORT",
] as const;

const invalid = (reason: string) => new ConfigError(`etcd statefulset runs in the Helm chart's pods: ${reason}`);

/**
 * Returns the pod's configuration from the environment. In `MEMBER_PEER_URL` and `MEMBER_CLIENT_URL`, `{ordinal}`
 * stands for a pod's ordinal.
 */
export function readPodConfig(env: Readonly<Record<string, string | undefined>>): PodConfig {
  const missing = required.filter((name) => !env[name]);
  if (missing.length > 0) throw invalid(`${missing.join(", ")} must be set`);
  const value = (name: (typeof required)[number]) => env[name]!;
  const [name, statefulSet, digits] = /^(.+)-(\d+)$/.exec(value("POD_NAME")) ?? [];
  if (name === undefined) throw invalid(`POD_NAME ${value("POD_NAME")} has no ordinal`);
  if (!value("MEMBER_PEER_URL").includes("{ordinal}")) throw invalid("MEMBER_PEER_URL must contain {ordinal}");
  const restoreArgs = env["RESTORE_ARGS"] === undefined ? undefined : parseWords(env["RESTORE_ARGS"]);
  if (restoreArgs?.length === 0) throw invalid("RESTORE_ARGS must be a JSON array of strings");
  const ordinal = Number(digits);
  const peerUrlOf = (at: number) => value("MEMBER_PEER_URL").replaceAll("{ordinal}", String(at));
  const podOf = (peerHost: string) => {
    const [pod, at] = /^[^.]+-(\d+)(?=\.)/.exec(peerHost) ?? [];
    const isPod = pod === `${statefulSet}-${at}` && peerUrlOf(Number(at)).includes(`://${peerHost}:`);
    return isPod ? pod : undefined;
  };
  const flags = [
    `--name=${name}`,
    `--initial-advertise-peer-urls=${peerUrlOf(ordinal)}`,
    `--advertise-client-urls=${value("MEMBER_CLIENT_URL").replaceAll("{ordinal}", String(ordinal))}`,
    // `StatefulSetPod` adds the other pods' URLs later. Setting --join now makes flags that conflict with it an error.
    `--join=${peerUrlOf(ordinal)}`,
  ];
  const host = value("KUBERNETES_SERVICE_HOST").replace(/^.*:.*$/, "[$&]");
  const api = `https://${host}:${value("KUBERNETES_SERVICE_PORT")}`;
  const scaleUrl = `${api}/apis/apps/v1/namespaces/${value("POD_NAMESPACE")}/statefulsets/${statefulSet}/scale`;
  const podsUrl = `${api}/api/v1/namespaces/${value("POD_NAMESPACE")}/pods`;
  const serviceAccountDir = value("SERVICE_ACCOUNT_DIR");
  const password = env["INITIAL_ROOT_PASSWORD"];
  const rootPassword = password === undefined ? undefined : () => password;
  const access = { namespace: value("POD_NAMESPACE"), scaleUrl, podsUrl, serviceAccountDir };
  return { ordinal, flags, peerUrlOf, podOf, restoreArgs, rootPassword, ...access };
}

function parseWords(json: string): string[] {
  const words = parseJson(json);
  return Array.isArray(words) ? words.map(String) : [];
}
