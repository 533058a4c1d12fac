/**
 * Reaches a server through `HTTPS_PROXY` if it cannot be reached directly. grpc-go takes that proxy for every server
 * outside `NO_PROXY` and loopback, with or without TLS. Trying the direct way first keeps a program working where the
 * variable is set for other programs.
 */
import type { Socket } from "node:net";
import { isUnreachable } from "./connect-failure.ts";
import { proxyOfEnvironment } from "./proxy-choice.ts";
import { openTunnel } from "./proxy-tunnel.ts";
import { addressOf, type HostAndPort } from "./socket-address.ts";

const loopback = /^(localhost|127\.\d+\.\d+\.\d+|::1)$/i;

/** Chooses between the direct way and a tunnel, and remembers the servers that need the tunnel. */
export class ProxyFallback {
  readonly #env: NodeJS.ProcessEnv;
  readonly #tunnelled = new Set<string>();

  constructor(env: NodeJS.ProcessEnv) {
    // Only gRPC's variables count, so that an unusable `HTTP_PROXY` does no harm.
    this.#env = { ...env, HTTP_PROXY: "", http_proxy: "" };
  }

  /**
   * Runs `attempt` without a tunnel, and again with one if the server was unreachable. Opening the tunnel has
   * `timeoutMs` of its own. If that fails too, the error has both reasons.
   */
  async reach<T>(target: HostAndPort, timeoutMs: number, attempt: (tunnel?: Socket) => Promise<T>): Promise<T> {
    const address = addressOf(target);
    const reasons: string[] = [];
    let directFailure: unknown;
    if (!this.#tunnelled.has(address)) {
      try {
        return await attempt();
      } catch (error) {
        if (!isUnreachable(error)) throw error;
        directFailure = error;
        reasons.push((error as Error).message);
      }
    }

    const tunnel = await this.#openTunnel(target, timeoutMs).catch((cause: Error) => {
      this.#tunnelled.delete(address);
      throw new Error([...reasons, `through HTTPS_PROXY: ${cause.message}`].join("; "), { cause });
    });
    if (tunnel === undefined) throw directFailure;

    this.#tunnelled.add(address);
    return attempt(tunnel);
  }

  /** Resolves with undefined if no proxy is set for the server. */
  async #openTunnel(target: HostAndPort, timeoutMs: number): Promise<Socket | undefined> {
    const url = `https://${addressOf(target)}`;
    if (loopback.test(target.host) || !URL.canParse(url)) return undefined;

    const proxy = proxyOfEnvironment(this.#env)(new URL(url));
    return proxy && (await openTunnel(proxy, target, timeoutMs));
  }
}
