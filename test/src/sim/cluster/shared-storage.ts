/** The file server of the operations model: the witness's folder and the backup archive, as each machine sees them. */
import type { Clock } from "@etcd-ts/server";
import { MemoryArchive, type MemoryObjectStore, MemoryWitnessStore, ObjectStoreError } from "@etcd-ts/server/testing";
import type { LinkNetwork } from "./link-network.ts";

/** The URL of the witness's folder. */
export const witnessUrl = "file:///shared/witness";
/** The URL of the backup archive. */
export const backupUrl = "file:///shared/backup";

const usualLatencyMs = 10;

/** A server process that uses the shared storage. */
interface Client {
  readonly host: string;
  readonly clock: Clock;
}

/**
 * The objects of the witness and the backup archive, and the outages, delays and wrong mounts that affect access to
 * them.
 */
export class SharedStorage {
  readonly archive = new MemoryArchive();
  /** The hosts that cannot reach the shared storage: all their requests to it fail. */
  readonly cutOff = new Set<string>();
  /** Maps each host on which the archive is not mounted to the objects in the local folder at its mount point. */
  readonly unmounted = new Map<string, Map<string, Uint8Array>>();
  /** The duration of a request to the witness. */
  witnessLatencyMs = usualLatencyMs;
  readonly #network: LinkNetwork;
  readonly #witness = new Map<string, Uint8Array>();
  /** Maps a host to the copy of the witness's folder that it has mounted instead of the real folder. */
  readonly #copies = new Map<string, Map<string, Uint8Array>>();

  constructor(network: LinkNetwork) {
    this.#network = network;
  }

  /** Makes a host use a copy of the witness's folder, until `unmountCopies`. */
  mountCopy(host: string): void {
    this.#copies.set(host, new Map(this.#witness));
  }

  unmountCopies(): void {
    this.#copies.clear();
  }

  /** Makes an object of the witness missing. Returns the function that puts it back. */
  hide(name: string): () => void {
    const bytes = this.#witness.get(name)!;
    this.#witness.delete(name);
    return () => void this.#witness.set(name, bytes);
  }

  /** Returns whether the witness still has one of the tokens in a member's token file. */
  hasToken(tokenFile: string): boolean {
    const known = tokenFile.trimEnd().split(" ");
    return [...this.#witness].some(
      ([name, bytes]) => name.includes("/token-") && known.includes(new TextDecoder().decode(bytes)),
    );
  }

  /** Returns whether a host reaches the witness at its usual speed. */
  isDependableFor(host: string): boolean {
    return !this.cutOff.has(host) && !this.#network.unplugged.has(host) && this.witnessLatencyMs === usualLatencyMs;
  }

  /** Ends all outages and delays. */
  heal(): void {
    this.cutOff.clear();
    this.unmounted.clear();
    this.witnessLatencyMs = usualLatencyMs;
  }

  /** Returns a client of the witness's folder. */
  openWitness(client: Client): MemoryWitnessStore {
    const store = new MemoryWitnessStore(this.#witness);
    store.intercept = async (_operation, act) => {
      await this.#travel(client, this.witnessLatencyMs);
      Object.assign(store, { objects: this.#copies.get(client.host) ?? this.#witness });
      return act();
    };
    return store;
  }

  /** Returns a client of the archive. */
  openArchive(client: Client): MemoryObjectStore {
    const store = Object.assign(this.archive.connect(), {
      url: backupUrl,
      pinFolder: (name: string) => `/shared/backup/${name}`,
    });
    store.intercept = async (_operation, act) => {
      await this.#travel(client, usualLatencyMs);
      Object.assign(store, { objects: this.unmounted.get(client.host) ?? this.archive.objects });
      return act();
    };
    return store;
  }

  async #travel({ host, clock }: Client, latencyMs: number): Promise<void> {
    await new Promise<void>((resolve) => clock.setTimer(latencyMs, resolve));
    if (this.cutOff.has(host) || this.#network.unplugged.has(host))
      throw new ObjectStoreError("unavailable", "the file server is unreachable");
  }
}
