/**
 * Requests watch progress notifications (bookmarks) periodically. Without them, an idle watch would resume from an old
 * revision after a disconnect and could fail with `compacted`, although it missed no event.
 *
 * Progress is not requested from etcd before 3.4.25, or 3.5 before 3.5.8: those versions may report it ahead of pending
 * events.
 */
import { services } from "@etcd-ts/proto";
import type { Caller } from "../rpc/index.ts";

/** Interval of progress requests, well below the usual retention of automatic compaction. */
const intervalMs = 60_000;
const statusTimeoutMs = 5_000;

/** Requests progress on one watch stream, periodically and on demand, until it is stopped. */
export class Bookmarks {
  readonly #caller: Caller;
  readonly #ask: () => void;
  readonly #endpoint: () => string | undefined;
  #timer: { cancel(): void } | undefined;
  /** Whether the member's version is known to send progress in order with events. */
  #support: "unknown" | "checking" | "ordered" | "unordered" = "unknown";
  #isStopped = false;

  constructor(
    caller: Caller,
    { ask, endpoint }: { readonly ask: () => void; readonly endpoint: () => string | undefined },
  ) {
    this.#caller = caller;
    this.#ask = ask;
    this.#endpoint = endpoint;
    this.#wait();
  }

  /** Requests progress now or, the first time, once the member's version is known. */
  request(): void {
    if (this.#isStopped) return;
    if (this.#support === "ordered") this.#ask();
    else if (this.#support === "unknown") void this.#checkSupport();
  }

  /** Stops sending progress requests on the stream. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #checkSupport(): Promise<void> {
    const endpoint = this.#endpoint();
    if (endpoint === undefined) return;

    this.#support = "checking";
    const options = { endpoint, timeoutMs: statusTimeoutMs };
    const status = await this.#caller.call(services.Maintenance.Status, {}, options).catch(() => undefined);
    if (status === undefined) {
      this.#support = "unknown";
      return;
    }

    this.#support = sendsProgressInOrder(status.version) ? "ordered" : "unordered";
    this.request();
  }

  #wait(): void {
    this.#timer = this.#caller.ports.clock.setTimer(intervalMs, () => {
      if (this.#support !== "unordered") this.#wait();
      this.request();
    });
  }
}

/** Whether an etcd version, such as `3.5.21`, sends progress notifications in order with events. */
export function sendsProgressInOrder(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  if (major !== 3) return major > 3;
  if (minor === 4) return patch >= 25;
  return minor === 5 ? patch >= 8 : minor > 5;
}
