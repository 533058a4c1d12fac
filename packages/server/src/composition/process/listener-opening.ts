/** Opens the client listeners once: when the member is ready, or earlier if it is isolated. */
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

  /** Opens the listeners after three leaderless election timeouts, if isolation can begin. Never resolves; rejects if opening fails. */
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

  /** Prevents any later opening and waits for one in progress, so that the listeners can be closed. */
  async giveUp(): Promise<void> {
    this.#stopWatching();
    await this.#opening?.catch(() => {});
  }
}
