/** Opens the client listeners once: when the member is ready, or earlier if it enters isolated mode. */
import type { FullMember } from "../../features/index.ts";
import { awaitIsolation } from "../../member/index.ts";
import type { ClientServer } from "../client/client-server.ts";

/** Decides when a starting server begins to accept clients. */
export class ListenerOpening {
  readonly #member: FullMember;
  readonly #clients: ClientServer;
  #opening: Promise<void> | undefined;
  #stopWatching: () => void = () => {};

  constructor(member: FullMember, clients: ClientServer) {
    this.#member = member;
    this.#clients = clients;
  }

  /** Opens the listeners if the member enters isolated mode: see `awaitIsolation`. Never resolves; rejects if opening fails. */
  openWhenIsolated(): Promise<never> {
    return new Promise((_resolve, reject) => {
      this.#stopWatching = awaitIsolation(this.#member, () => {
        this.#opening = this.#clients.open();
        this.#opening.catch(reject);
      });
    });
  }

  /** Opens the listeners of a member that is ready, unless they are open already. */
  async open(): Promise<void> {
    this.#stopWatching();
    this.#member.cluster.isolation.end();
    this.#opening ??= this.#clients.open();
    await this.#opening;
  }

  /** Prevents the listeners from being opened later, and waits for an opening in progress, so that they can be closed. */
  async giveUp(): Promise<void> {
    this.#stopWatching();
    await this.#opening?.catch(() => {});
  }
}
