/** The I/O of `etcd statefulset`: one request to the Kubernetes API, and running `etcdutl`. Node modules load on first use. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";

const timeoutMs = 3_000;

/** Resolves with the desired number of pods. The token is read each time, because the kubelet rotates it. */
export async function readStatefulSetSize(pod: { scaleUrl: string; serviceAccountDir: string }): Promise<number> {
  const [{ get }, { json }] = await Promise.all([import("node:https"), import("node:stream/consumers")]);
  const secret = (file: string) => readFile(`${pod.serviceAccountDir}/${file}`, "utf8");
  const headers = { authorization: `Bearer ${(await secret("token")).trim()}` };
  const ca = await secret("ca.crt");
  const request = get(pod.scaleUrl, { headers, ca, agent: false, signal: AbortSignal.timeout(timeoutMs) });
  // Ignore late errors of the request: a timeout while the body is being read also makes `json(response)` reject.
  request.on("error", () => {});
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const body = (await json(response)) as { message?: string; spec?: { replicas?: number } };
  if (response.statusCode !== 200) throw new Error(body.message ?? `HTTP ${response.statusCode}`);
  // The Kubernetes API omits `replicas` if it is 0.
  return body.spec?.replicas ?? 0;
}

/** Runs a program from the PATH with its output on stderr. Rejects unless it exits with 0. */
export async function runProgram([program = "", ...args]: readonly string[]): Promise<void> {
  const { spawn } = await import("node:child_process");
  const [code, signal] = await once(spawn(program, args, { stdio: ["ignore", 2, 2] }), "exit");
  if (code !== 0) throw new Error(`${program} ended with ${signal ?? `exit code ${code}`}`);
}
