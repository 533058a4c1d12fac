/** Opens the client listeners once: when the member is ready, or earlier if it finds no leader and enters isolated mode. */
import type { FullMember } from "../../features/index.ts";
import type { ClientServer } from "../client/client-server.ts";

/** Decides when a starting server begins to accept clients. */
export class ListenerOpening {
  readonly #cluster: FullMember["cluster"];
  readonly #clients: ClientServer;
  #opening: Promise<void> | undefined;
  #stopWatching: () => void = () => {};

  constructor({ cluster }: FullMember, clients: ClientServer) {
    this.#cluster = cluster;
    this.#clients = clients;
  }

  /**
   * Opens the listeners after three election timeouts without a leader, if the member can enter isolated mode. Never resolves;
   * rejects if opening fails.
   */
  openWhenIsolated(): Promise<never> {
    const { leaders, isolation } = this.#cluster;
    return new Promise((_resolve, reject) => {
      this.#stopWatching = leaders.onMissing(() => {
        if (this.#opening !== undefined || !isolation.begin()) return;
        this.#opening = this.#clients.open();
        this.#opening.catch(reject);
      });
    });
  }

  /** Opens the listeners of a member that is ready, unless they are open already. */
  async open(): Promise<void> {
    this.#stopWatching();
    this.#cluster.isolation.end();
    this.#opening ??= this.#clients.open();
    await this.#opening;
  }

  /** Prevents the listeners from being opened later, and waits for an opening in progress, so that they can be closed. */
  async giveUp(): Promise<void> {
    this.#stopWatching();
    await this.#opening?.catch(() => {});
  }
}
