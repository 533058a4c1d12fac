/**
 * Identifies the release that one peer runs. The headers of a connection usually name it. The first release of this server (commit
 * 0d187ec) sends the same headers as etcd, so such a peer is probed on every new stream: only this server's probe response names a
 * snapshot format.
 */
import type { Clock, LinkHeaders, PeerRelease, Timer } from "../ports/index.ts";
import { releaseIn } from "./peer-headers.ts";

/** The versions that the first release reports: by default, and with `--compat 3.4`. */
const ambiguousVersions: ReadonlySet<string> = new Set(["3.7.1", "3.4.23"]);
const retryMs = 200;

/** Dependencies of `ReleaseTracker`: a clock, and a way to probe the peer. */
export interface ReleaseTrackerParts {
  readonly clock: Clock;
  /** Probes the peer; resolves with whether it runs etcd-ts, and rejects when it does not respond. */
  isOurs(): Promise<boolean>;
  isConnected(): boolean;
}

/** Tracks the release of one peer across its restarts. */
export class ReleaseTracker {
  readonly #parts: ReleaseTrackerParts;
  #latest: PeerRelease | undefined;
  #isConfirmed = false;
  /** A counter that is incremented whenever the peer may have restarted, so that the response to an earlier probe is ignored. */
  #generation = 0;
  #retry: Timer | undefined;

  constructor(parts: ReleaseTrackerParts) {
    this.#parts = parts;
  }

  /** Returns the release that was identified last; the peer may have restarted with another release since. */
  get latest(): PeerRelease | undefined {
    return this.#latest;
  }

  /** Returns the release of the connected process; undefined while there is none, or it is not identified yet. */
  get connected(): PeerRelease | undefined {
    return this.#isConfirmed && this.#parts.isConnected() ? this.#latest : undefined;
  }

  /** Identifies the release from the headers of the peer's request or response. Call it before the stream counts as open. */
  heard(headers: LinkHeaders): void {
    const claimed = releaseIn(headers);
    if (claimed === undefined) return;
    this.cancelProbe();
    this.#isConfirmed = claimed.isOurs || !ambiguousVersions.has(claimed.version);
    if (this.#isConfirmed) this.#latest = claimed;
    else void this.#probe(claimed);
  }

  /** Ignores the probe in flight, and cancels its retry. */
  cancelProbe(): void {
    this.#generation++;
    this.#retry?.cancel();
  }

  async #probe(claimed: PeerRelease): Promise<void> {
    const { clock, isOurs, isConnected } = this.#parts;
    const generation = this.#generation;
    const found = await isOurs().catch(() => undefined);
    if (generation !== this.#generation) return;
    if (found !== undefined) {
      this.#latest = found ? { ...claimed, isOurs: true, isFirstRelease: true } : claimed;
      this.#isConfirmed = true;
    } else if (isConnected()) this.#retry = clock.setTimer(retryMs, () => void this.#probe(claimed));
  }
}
