/**
 * Keeps quiet watches young. A watch that hears nothing would go on from an old revision after a cut, and find it compacted although it
 * has missed nothing. So the member is asked now and then up to where everything was told, and the watches remember that.
 *
 * etcd before 3.4.25, and of 3.5 before 3.5.8, may answer ahead of changes that it has yet to tell: those are not asked.
 */
import { services } from "@etcd-ts/proto";
import type { Caller } from "../rpc/index.ts";

/** Well below the shortest time that automatic compaction leaves. */
const intervalMs = 60_000;
const statusTimeoutMs = 5_000;

/** Asks for a bookmark on a stream at times, as long as it is not stopped. */
export class Bookmarks {
  readonly #caller: Caller;
  readonly #ask: () => void;
  readonly #endpoint: () => string | undefined;
  #timer: { cancel(): void } | undefined;
  #isStopped = false;

  constructor(
    caller: Caller,
    { ask, endpoint }: { readonly ask: () => void; readonly endpoint: () => string | undefined },
  ) {
    this.#caller = caller;
    this.#ask = ask;
    this.#endpoint = endpoint;
    this.#wait(() => void this.#begin());
  }

  /** Asks for no more bookmarks. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #begin(): Promise<void> {
    const endpoint = this.#endpoint();
    const options = { endpoint, timeoutMs: statusTimeoutMs };
    const asking = endpoint === undefined ? undefined : this.#caller.call(services.Maintenance.Status, {}, options);
    const status = await asking?.catch(() => undefined);
    if (status === undefined) this.#wait(() => void this.#begin());
    else if (tellsProgressInOrder(status.version)) this.#repeat();
  }

  #repeat(): void {
    if (this.#isStopped) return;
    this.#ask();
    this.#wait(() => this.#repeat());
  }

  #wait(run: () => void): void {
    if (!this.#isStopped) this.#timer = this.#caller.ports.clock.setTimer(intervalMs, run);
  }
}

/** Tells from a version such as `3.5.21` whether that release answers in order. */
export function tellsProgressInOrder(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  if (major !== 3) return major > 3;
  if (minor === 4) return patch >= 25;
  return minor === 5 ? patch >= 8 : minor > 5;
}
