/**
 * Runs `etcd grpc-proxy start` as a child process, on a free port.
 */
import { bin, freePorts, Program } from "../harness/index.ts";

/** A proxy that was started and serves. */
export interface ProxyProcess {
  /** Host and port for clients. */
  readonly endpoint: string;
  readonly program: Program;
  /** Shuts the proxy down gracefully; resolves to its exit code. */
  stop(): Promise<number | null>;
}

/** Starts a proxy and resolves when it serves. Rejects with its output if it exits first. */
export async function startProxy(flags: readonly string[]): Promise<ProxyProcess> {
  const [port = 0] = await freePorts(1);
  const endpoint = `127.0.0.1:${port}`;
  const args = [
    bin("etcd"),
    "grpc-proxy",
    "start",
    "--listen-addr",
    endpoint,
    "--advertise-client-url",
    endpoint,
    ...flags,
  ];
  const proxy = new Program([process.execPath, ...args]);
  await proxy.until("started gRPC proxy", () => proxy.stderr.includes("started gRPC proxy") || undefined);
  return { endpoint, program: proxy, stop: async () => (await proxy.kill("SIGTERM")).code };
}
