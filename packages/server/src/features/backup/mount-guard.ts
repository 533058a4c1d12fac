/**
 * Keeps a folder archive from being recreated on the local disk while its share is not mounted. The cluster records
 * each URL at which its folder has existed. From then on no member creates that folder, and the backup fails while it
 * is missing.
 *
 * The record is replicated, so that it also protects a new member. Like the timeline record, it is a node of the v2
 * tree.
 */
import { Request } from "@etcd-ts/proto";
import { ObjectStoreError } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { namespaces } from "../../state/v2/index.ts";
import { type BackupContext, proposeRecord } from "./backup-context.ts";

/**
 * The path in the v2 tree at which the backup folders are recorded. Its value is a JSON array of `<URL>/<cluster ID>`,
 * newest last.
 */
export const backupFoldersPath: string = `${namespaces.members}/backup-folders`;

/**
 * The maximum number of URLs in the record. There can be several, because members may mount one share at different
 * paths.
 */
const foldersMax = 32;

/** Checks, on one member, that the cluster's folder has not disappeared from the backup destination. */
export class MountGuard {
  readonly #context: BackupContext;
  /** The path of the cluster's folder in the archive; undefined until the folder is known to have existed. */
  #pinnedPath: string | undefined;
  #isProposing = false;
  #isMissing = false;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Whether this is a folder archive in which the cluster's folder has not existed yet. */
  get isNew(): boolean {
    return this.#context.options.store.pinFolder !== undefined && this.#pinnedPath === undefined;
  }

  /**
   * Rejects with an `ObjectStoreError` if the cluster's folder has disappeared. Resolves with "returned" if it was
   * missing and is back.
   */
  async check(): Promise<"returned" | "unchanged"> {
    const { member, options } = this.#context;
    const { store } = options;
    if (store.pinFolder === undefined) return "unchanged";

    const name = formatId(member.clusterId);
    const url = `${store.url}/${name}`;
    // Read the recorded folders before listing the store, because another member may create and record the folder
    // during the listing.
    const isRecorded = this.#recorded().includes(url);
    const exists = (await store.folders("")).includes(name);

    if (exists || isRecorded) this.#pinnedPath ??= store.pinFolder(name);
    if (exists) this.#record(url);

    const wasMissing = this.#isMissing;
    this.#isMissing = !exists && this.#pinnedPath !== undefined;
    if (!this.#isMissing) return wasMissing ? "returned" : "unchanged";

    throw new ObjectStoreError(
      "unavailable",
      `this cluster's archive is no longer at ${store.url}: check that the share is mounted, and that all members ` +
        `use the same one. To start a new archive there instead, create the folder ${this.#pinnedPath}`,
    );
  }

  #recorded(): string[] {
    return JSON.parse(this.#context.member.v2.peek(backupFoldersPath)?.value ?? "[]") as string[];
  }

  /**
   * Proposes to add `url` to the record, without waiting, because uploads need no quorum. A later check repeats a lost
   * update.
   */
  #record(url: string): void {
    const recorded = this.#recorded();
    if (this.#isProposing || recorded.includes(url)) return;

    const val = JSON.stringify([...recorded, url].slice(-foldersMax));
    const finish = () => {
      this.#isProposing = false;
    };
    this.#isProposing = true;
    proposeRecord(this.#context.member, Request.create({ method: "PUT", path: backupFoldersPath, val })).then(
      finish,
      finish,
    );
  }
}
