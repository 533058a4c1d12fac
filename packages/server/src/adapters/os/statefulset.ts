/**
 * The I/O of `etcd statefulset`: requests to the Kubernetes API, and running `etcdutl`. Node modules load on first use.
 */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { withReason } from "@etcd-ts/wire/node";

const sizeTimeoutMs = 3_000;
/** Short, so that a connection attempt still has time to ask DNS. */
const addressTimeoutMs = 1_000;

interface ApiRequest {
  readonly url: string;
  readonly serviceAccountDir: string;
  readonly timeoutMs: number;
}

/** The fields that are read from a Scale or a Pod. */
interface ApiObject {
  readonly spec?: { readonly replicas?: number };
  readonly status?: { readonly podIPs?: readonly { readonly ip: string }[] };
}

/** Resolves with the desired number of pods. */
export async function readStatefulSetSize(pod: { scaleUrl: string; serviceAccountDir: string }): Promise<number> {
  const scale = await getObject({ ...pod, url: pod.scaleUrl, timeoutMs: sizeTimeoutMs });
  if (scale === undefined) throw new Error("the StatefulSet does not exist");

  // The Kubernetes API omits `replicas` if it is 0.
  return scale.spec?.replicas ?? 0;
}

/** Resolves with the IP addresses of the pod `name`: none if it does not exist or has not started. */
export async function readPodAddresses(
  name: string,
  { podsUrl, serviceAccountDir }: { podsUrl: string; serviceAccountDir: string },
): Promise<string[]> {
  const pod = await getObject({ url: `${podsUrl}/${name}`, serviceAccountDir, timeoutMs: addressTimeoutMs });
  return pod?.status?.podIPs?.map(({ ip }) => ip) ?? [];
}

/**
 * Resolves with an object, or with undefined if it does not exist. The token is read each time, because the kubelet
 * rotates it.
 */
async function getObject({ url, serviceAccountDir, timeoutMs }: ApiRequest): Promise<ApiObject | undefined> {
  const [{ get }, { json }] = await Promise.all([import("node:https"), import("node:stream/consumers")]);
  const secret = (file: string) => readFile(`${serviceAccountDir}/${file}`, "utf8");
  const headers = { authorization: `Bearer ${(await secret("token")).trim()}` };
  const ca = await secret("ca.crt");

  const request = get(url, { headers, ca, agent: false, signal: AbortSignal.timeout(timeoutMs) });
  // The listener also absorbs late errors: a timeout while the body is being read makes `json(response)` reject too.
  request.on("error", withReason);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const body = (await json(response)) as ApiObject & { message?: string };

  if (response.statusCode === 404) return undefined;
  if (response.statusCode !== 200) throw new Error(body.message ?? `HTTP ${response.statusCode}`);
  return body;
}

/** Runs a program from the PATH with its output on stderr. Rejects unless it exits with 0. */
export async function runProgram([program = "", ...args]: readonly string[]): Promise<void> {
  const { spawn } = await import("node:child_process");
  const [code, signal] = await once(spawn(program, args, { stdio: ["ignore", 2, 2] }), "exit");
  if (code !== 0) throw new Error(`${program} ended with ${signal ?? `exit code ${code}`}`);
}
