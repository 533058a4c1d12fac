/**
 * Identifies the release that one peer runs. The headers of a connection usually name it. The first etcd-ts release
 * (commit 0d187ec) sends the same headers as Go etcd, so a peer with one of its versions is probed on every new stream.
 * The probe tells the two apart, because only the response of etcd-ts names a snapshot format. That release skips
 * unknown entries, so it stays unidentified, and is sent none of them.
 */
import type { Clock, LinkHeaders, PeerRelease, Timer } from "../ports/index.ts";
import { releaseIn } from "./peer-headers.ts";

/**
 * The versions that the first etcd-ts release reports, by default and with `--compat 3.4`. A peer that reports one of
 * them may be either that release or Go etcd.
 */
const ambiguousVersions: ReadonlySet<string> = new Set(["3.7.1", "3.4.23"]);
const retryMs = 200;

/** Dependencies of `ReleaseTracker`: a clock, and a way to probe the peer. */
export interface ReleaseTrackerParts {
  readonly clock: Clock;
  /** Probes the peer; resolves with whether it runs etcd-ts, and rejects when it does not respond. */
  isOurs(): Promise<boolean>;
  isConnected(): boolean;
  /** Called when the peer turns out to run the first release. */
  onOutdated(): void;
}

/** Tracks which etcd release a peer runs, which may change when the peer restarts. */
export class ReleaseTracker {
  readonly #parts: ReleaseTrackerParts;
  #latest: PeerRelease | undefined;
  #isConfirmed = false;
  /**
   * A counter that is incremented whenever the peer may have restarted, so that the response to an earlier probe is
   * ignored.
   */
  #generation = 0;
  #retry: Timer | undefined;

  constructor(parts: ReleaseTrackerParts) {
    this.#parts = parts;
  }

  /** Returns the release that was identified last; the peer may have restarted with another release since. */
  get latest(): PeerRelease | undefined {
    return this.#latest;
  }

  /**
   * The release of the connected peer process; undefined while no process is connected, or while it has not been
   * identified yet.
   */
  get connected(): PeerRelease | undefined {
    return this.#isConfirmed && this.#parts.isConnected() ? this.#latest : undefined;
  }

  /**
   * Identifies the peer's release from the headers of its request or response. Call it before the stream is marked as
   * open.
   */
  heard(headers: LinkHeaders): void {
    const claimed = releaseIn(headers);
    if (claimed === undefined) return;
    this.cancelProbe();
    this.#isConfirmed = claimed.isOurs || !ambiguousVersions.has(claimed.version);
    if (this.#isConfirmed) this.#latest = claimed;
    else void this.#probe(claimed);
  }

  /** Discards the result of the release probe that is in flight, and cancels any scheduled retry. */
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
      this.#latest = found ? undefined : claimed;
      if (found) this.#parts.onOutdated();
      this.#isConfirmed = true;
    } else if (isConnected()) this.#retry = clock.setTimer(retryMs, () => void this.#probe(claimed));
  }
}
