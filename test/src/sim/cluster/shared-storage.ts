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

type WitnessHook = (host: string, operation: Parameters<MemoryWitnessStore["intercept"]>[0]) => void;

/** The URL of an archive, and the paths of a client's keys. A path also serves as the ID of its key. */
interface ArchiveAccess {
  readonly url: string;
  readonly keyFile?: string | undefined;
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
  /** Whether every write to the witness fails. */
  isWitnessFull = false;
  /** Whether the witness's store accepts a write whatever its condition, as some S3 servers do. */
  ignoresConditions = false;
  /** Called before a request to the witness takes effect. If it throws, the request is lost. */
  beforeWitness: WitnessHook = () => {};
  /** Called after a request to the witness has taken effect. If it throws, the response is lost. */
  afterWitness: WitnessHook = () => {};
  /** Whether the upload of a snapshot never ends, like that of a large store before the next failure. */
  stallsSnapshots = false;
  readonly #archives = new Map([[backupUrl, this.archive]]);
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

  /** Replaces the bytes of an object of the witness. Returns the function that puts them back. */
  alter(name: string, change: (bytes: Uint8Array) => Uint8Array): () => void {
    const bytes = this.#witness.get(name)!;
    this.#witness.set(name, change(bytes.slice()));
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
    this.isWitnessFull = false;
    this.beforeWitness = () => {};
    this.afterWitness = () => {};
  }

  /** Returns a client of the witness's folder. */
  openWitness(client: Client): MemoryWitnessStore {
    const store = new MemoryWitnessStore(this.#witness);
    store.intercept = async (operation, act) => {
      await this.#travel(client, this.witnessLatencyMs);
      if (this.isWitnessFull && operation.kind === "swap") throw new ObjectStoreError("unavailable", "ENOSPC");

      this.beforeWitness(client.host, operation);
      Object.assign(store, { objects: this.#copies.get(client.host) ?? this.#witness });
      const result = act();
      this.afterWitness(client.host, operation);
      return result;
    };

    const swap = store.swap.bind(store);
    store.swap = async (name, write) => {
      const isStored = await swap(name, write);
      if (!isStored && this.ignoresConditions) store.objects.set(name, write.bytes.slice());
      return isStored || this.ignoresConditions;
    };
    return store;
  }

  /** Returns the archive at a URL, which is empty at first. */
  archiveAt(url: string): MemoryArchive {
    if (!this.#archives.has(url)) this.#archives.set(url, new MemoryArchive());
    return this.#archives.get(url)!;
  }

  /** Returns a client of an archive. */
  openArchive(client: Client, { url, keyFile }: ArchiveAccess): MemoryObjectStore {
    const archive = this.archiveAt(url);
    const store = Object.assign(archive.connect(), {
      url,
      pinFolder: (name: string) => `${new URL(url).pathname}/${name}`,
      readKeys: () => keyFile?.split(",") ?? [],
    });
    store.intercept = async ({ kind, name }, act) => {
      if (this.stallsSnapshots && kind === "put" && name.includes("/checkpoints/")) await new Promise(() => {});
      await this.#travel(client, usualLatencyMs);
      Object.assign(store, { objects: this.unmounted.get(client.host) ?? archive.objects });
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
