/**
 * Tracks, for one HTTP/2 connection, whether its member honours request IDs, and a recent position in the log, which
 * goes with every ID. The knowledge ends with the connection, because the member may come back as another
 * release.
 *
 * The ages below only keep a position recent enough for a resend to be accepted. An old position is never unsafe.
 */
import { emptyBytes, grpcCodes, services } from "@etcd-ts/proto";
import type { GrpcClient, UnaryResult, WireClock } from "@etcd-ts/wire";

/** How long writes wait for a new position, before they are sent with the old one or without an ID. */
const timeoutMs = 5_000;
/** The age from which a position is renewed in the background. */
const renewAfterMs = 1_000;
/** The age from which a write waits for a new position. */
const ageMsMax = 2_000;
/** How long a server that lacks the method, such as Go's etcd, is not asked again. */
const unimplementedMs = 600_000;

const { Position } = services.Requests;

/** Fetches and caches the log position of one member. */
export class LogPosition {
  /** The latest position. Undefined unless the member is known to honour request IDs. */
  value: string | undefined;
  readonly #link: Pick<GrpcClient, "unary">;
  readonly #clock: WireClock;
  #renewAtMs = Number.NEGATIVE_INFINITY;
  #expiresMs = Number.NEGATIVE_INFINITY;
  #renewing: Promise<void> | undefined;

  constructor(link: Pick<GrpcClient, "unary">, clock: WireClock) {
    this.#link = link;
    this.#clock = clock;
  }

  /**
   * Renews `value` if that is due. Returns undefined if it can be used now. Otherwise returns a promise, which never
   * rejects.
   */
  prepare(nowMs: number): Promise<void> | undefined {
    if (nowMs < this.#renewAtMs) return undefined;

    // Once a write waits, later ones wait too, so that they stay in order.
    this.#renewing ??= this.#renew(nowMs);
    return nowMs < this.#expiresMs ? undefined : this.#renewing;
  }

  /** Makes the next write wait for a new position. */
  expire(): void {
    this.#renewAtMs = Number.NEGATIVE_INFINITY;
    this.#expiresMs = Number.NEGATIVE_INFINITY;
  }

  async #renew(askedMs: number): Promise<void> {
    const result = await new Promise<UnaryResult>((resolve) => {
      this.#link.unary(Position.path, emptyBytes, { timeoutMs }, resolve);
    });
    this.#renewing = undefined;
    if (!result.ok && result.code === grpcCodes.deadlineExceeded) return;

    this.value = result.ok ? positionIn(result.message) : undefined;
    if (this.value !== undefined) {
      this.#renewAtMs = askedMs + renewAfterMs;
      this.#expiresMs = askedMs + ageMsMax;
    } else {
      const isUnimplemented = !result.ok && result.code === grpcCodes.unimplemented;
      this.#renewAtMs = this.#clock.nowMs() + (isUnimplemented ? unimplementedMs : renewAfterMs);
      this.#expiresMs = Number.POSITIVE_INFINITY;
    }
  }
}

/** Returns the position in a response, or undefined if it has none that can be sent as metadata. */
function positionIn(message: Uint8Array): string | undefined {
  try {
    const { position } = Position.response.decode(message);
    return /^[!-~]{1,200}$/.test(position) ? position : undefined;
  } catch {
    return undefined;
  }
}
