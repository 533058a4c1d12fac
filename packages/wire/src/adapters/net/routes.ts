/**
 * Reaches a server directly, or else through `HTTPS_PROXY`. grpc-go takes that proxy for every server outside
 * `NO_PROXY` and loopback, with or without TLS. Preferring the direct route keeps a program working where the variable
 * is set for other programs. Every connection chooses anew, because a server may be down only for a restart.
 */
import { connect, type Socket } from "node:net";
import { withReason } from "./connect-failure.ts";
import { isExempt } from "./is-exempt.ts";
import { parseProxy } from "./proxy-choice.ts";
import { openTunnel } from "./proxy-tunnel.ts";
import { addressOf, type HostAndPort } from "./socket-address.ts";
import { patientHosts } from "./system-hosts.ts";

/** Time for which the direct route is the only one that is tried. */
const headStartMs = 250;
const timerMaxMs = 2 ** 31 - 1;

/** The buffer size of a client's TCP socket. */
export const highWaterMark = 256 * 1024;

/** Chooses between a direct connection and a tunnel, by the proxy variables of an environment. */
export class Routes {
  readonly #proxy: string;
  readonly #noProxy: string;

  constructor(env: NodeJS.ProcessEnv) {
    this.#proxy = (env["HTTPS_PROXY"] || env["https_proxy"] || "").trim();
    this.#noProxy = env["NO_PROXY"] || env["no_proxy"] || "";
  }

  /**
   * Connects within `timeoutMs` (0 means no limit), and resolves with the result of `handshake` on the connection.
   * A direct connection counts once it is open. A tunnel counts only once `handshake` has succeeded, because some
   * proxies confirm a tunnel before they dial. The other route is closed. If both fail, the error has both reasons.
   */
  async reach<T>(target: HostAndPort, timeoutMs: number, handshake: (socket: Socket) => Promise<T>): Promise<T> {
    const { socket, opened } = dial(target, timeoutMs);
    if (this.#proxy === "" || isExempt(target, this.#noProxy)) return opened.then(handshake);

    const unneeded = new AbortController();
    const direct = opened.then(() => {
      unneeded.abort();
      return () => handshake(socket);
    });

    const tunnelled = (async () => {
      await new Promise((resolve) => {
        const timer = setTimeout(resolve, headStartMs);
        direct.catch(resolve).finally(() => clearTimeout(timer));
      });
      const tunnel = await openTunnel(parseProxy(this.#proxy), target, { timeoutMs, signal: unneeded.signal });
      unneeded.signal.addEventListener("abort", () => tunnel.destroy());

      const result = await handshake(tunnel);
      socket.destroy();
      return () => result;
    })();

    const finish = await Promise.any([direct, tunnelled]).catch(({ errors: [cause, other] }: AggregateError) => {
      throw new Error(`${cause.message}; through HTTPS_PROXY: ${other.message}`, { cause });
    });
    return finish();
  }
}

function dial(target: HostAndPort, timeoutMs: number): { socket: Socket; opened: Promise<Socket> } {
  const { host, port } = target;
  // An SRV record's host ends with a dot. Go finds such a name in the hosts file, and getaddrinfo does not.
  const options = {
    host,
    port: Number(port),
    highWaterMark,
    ...(host.endsWith(".") && { lookup: patientHosts().lookup }),
  };
  const socket = connect(options);

  const late = () => socket.destroy(new Error(`connecting took too long (${addressOf(target)})`));
  const timer = timeoutMs > 0 ? setTimeout(late, Math.min(timeoutMs, timerMaxMs)) : undefined;
  const opened = new Promise<Socket>((resolve, reject) => {
    socket.on("connect", () => resolve(socket));
    socket.on("error", (error) => reject(withReason(error)));
    socket.on("close", () => reject(new Error("the connection was closed")));
  });
  return { socket, opened: opened.finally(() => clearTimeout(timer)) };
}
