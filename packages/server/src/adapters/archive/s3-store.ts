/**
 * An object store in an S3 bucket. It uses only PutObject, GetObject, ListObjectsV2 and DeleteObject, without the new
 * checksum headers and conditional requests that S3-compatible servers often lack. This module is loaded only for an
 * `s3://` URL.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type {
  ListObjectsV2CommandInput,
  ListObjectsV2CommandOutput,
  S3ClientConfig,
  S3ServiceException,
} from "@aws-sdk/client-s3";
import type { S3Location } from "../../features/backup/archive/index.ts";
import { byName } from "../../lib/by-name.ts";
import { type ListOptions, type ObjectInfo, type ObjectStore, ObjectStoreError } from "../../ports/index.ts";
import { DeleteObjectCommand, GetObjectCommand, ListObjectsV2Command, PutObjectCommand } from "./aws-sdk.ts";
import { describeS3Failure, putRequest } from "./s3-client.ts";
import { S3Connection } from "./s3-connection.ts";
import { TimedOperations } from "./timed-operations.ts";

/** Timeout of a whole operation, including its retries. */
const timeoutMs = 120_000;
/**
 * The backoff delays before a download is retried. The SDK retries only until the response begins, and for well under a
 * second.
 */
const backoffsMs = [100, 400, 1_000, 2_500];
const transientCodes: ReadonlySet<unknown> = new Set(["ECONNRESET", "ECONNREFUSED", "EPIPE", "EAI_AGAIN"]);

/** An object store that keeps its objects under a key prefix of an S3 bucket. */
export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #location: S3Location;
  readonly #connection: S3Connection;
  readonly #operations: TimedOperations;
  /**
   * Whether the server lists by name and honours `StartAfter`, which rclone does not. Undefined until the first
   * truncated listing.
   */
  #listsInOrder: boolean | undefined;

  /** Creates a client without contacting the server. `credentials` replace the AWS credential chain. */
  static async open(location: S3Location, credentials?: S3ClientConfig["credentials"]): Promise<S3Store> {
    return new S3Store(location, await S3Connection.open(location, credentials));
  }

  private constructor(location: S3Location, connection: S3Connection) {
    this.url = location.url;
    this.#location = location;
    this.#connection = connection;
    this.#operations = new TimedOperations({ url: location.url, timeoutMs, reasonOf: describeS3Failure });
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#operations.run(`write ${name}`, async (abortSignal) => {
      const request = { ...putRequest(this.#location, bytes), ...this.#object(name) };
      await this.#connection.send((client) => client.send(new PutObjectCommand(request), { abortSignal }));
    });
  }

  get(name: string): Promise<Uint8Array> {
    return this.#operations.run(`read ${name}`, async (abortSignal) => {
      for (let attempt = 0; ; attempt++) {
        let hasBegun = false;
        try {
          const { Body } = await this.#connection.send((client) =>
            client.send(new GetObjectCommand(this.#object(name)), { abortSignal }),
          );
          hasBegun = true;
          return (await Body?.transformToByteArray()) ?? new Uint8Array(0);
        } catch (error) {
          if ((error as Error).name === "NoSuchKey") throw new ObjectStoreError("missing", `object ${name} is missing`);
          if (attempt === backoffsMs.length || !(hasBegun || isTransient(error as Error))) throw error;
          await sleep(backoffsMs[attempt], undefined, { signal: abortSignal });
        }
      }
    });
  }

  async list(folder: string, { startAfter = "", limit }: ListOptions): Promise<ObjectInfo[]> {
    const found: ObjectInfo[] = [];
    if (this.#listsInOrder !== false) {
      // Append "!", which sorts before every character of a name. The resulting marker names no object, so it is
      // harmless on servers that list in another order.
      const request = { MaxKeys: limit, ...(startAfter !== "" && { StartAfter: `${this.#object(startAfter).Key}!` }) };
      for await (const page of this.#pages(folder, request)) {
        found.push(...this.#objectsOf(page).filter(({ name }) => name > startAfter));
        if (page.IsTruncated === true) this.#listsInOrder ??= await this.#honoursStartAfter(folder);
        if (found.length >= limit || this.#listsInOrder === false) break;
      }
    }

    if (this.#listsInOrder !== false) return found.sort(byName).slice(0, limit);
    return await this.#walk(folder, { startAfter, limit });
  }

  async folders(folder: string): Promise<string[]> {
    const names = (await this.#childrenOf(folder)).map(({ name }) => name);
    return names.flatMap((name) => (name.endsWith("/") ? [name.slice(folder.length, -1)] : [])).sort();
  }

  delete(name: string): Promise<void> {
    return this.#operations.run(`delete ${name}`, async (abortSignal) => {
      await this.#connection
        .send((client) => client.send(new DeleteObjectCommand(this.#object(name)), { abortSignal }))
        .catch((error: Error) => {
          if (error.name !== "NoSuchKey") throw error;
        });
    });
  }

  close(): void {
    this.#operations.close();
    this.#connection.close();
  }

  /**
   * Tests whether the server honours `StartAfter`: listing a non-empty folder from beyond its last name must return
   * nothing.
   */
  async #honoursStartAfter(folder: string): Promise<boolean> {
    const { value } = await this.#pages(folder, { MaxKeys: 1, StartAfter: `${this.#object(folder).Key}~` }).next();
    return this.#objectsOf(value).length === 0;
  }

  /** Lists up to `limit` objects after `startAfter` in name order, by reading one folder at a time. */
  async #walk(folder: string, { startAfter, limit }: { startAfter: string; limit: number }): Promise<ObjectInfo[]> {
    const found: ObjectInfo[] = [];
    for (const child of await this.#childrenOf(folder)) {
      const { name } = child;
      if (found.length >= limit) break;
      if (!name.endsWith("/")) {
        if (name > startAfter) found.push(child);
      } else if (name > startAfter || startAfter.startsWith(name)) {
        found.push(...(await this.#walk(name, { startAfter, limit: limit - found.length })));
      }
    }
    return found;
  }

  /** Returns the objects and folders directly in a folder, sorted. The names of folders end in `/`. */
  async #childrenOf(folder: string): Promise<ObjectInfo[]> {
    const found = new Map<string, ObjectInfo>();
    for await (const page of this.#pages(folder, { Delimiter: "/" })) {
      for (const object of this.#objectsOf(page)) found.set(object.name, object);
      for (const { Prefix = "" } of page.CommonPrefixes ?? []) {
        const name = Prefix.slice(this.#location.prefix.length).replace(/\/?$/, "/");
        found.set(name, { name, sizeBytes: 0 });
      }
    }

    found.delete(folder);
    return [...found.values()].sort(byName);
  }

  #objectsOf({ Contents = [] }: ListObjectsV2CommandOutput): ObjectInfo[] {
    return Contents.map(({ Key = "", Size = 0 }) => ({
      name: Key.slice(this.#location.prefix.length),
      sizeBytes: Size,
    }));
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#location.bucket, Key: this.#location.prefix + name };
  }

  async *#pages(
    folder: string,
    request: Partial<ListObjectsV2CommandInput>,
  ): AsyncGenerator<ListObjectsV2CommandOutput> {
    const { Bucket, Key: Prefix } = this.#object(folder);
    const listing = `list ${folder || "the bucket"}`;

    for (let ContinuationToken: string | undefined; ; ) {
      const command = new ListObjectsV2Command({ ...request, Bucket, Prefix, ContinuationToken });
      const page = await this.#operations.run(listing, async (abortSignal) => {
        const response = await this.#connection.send((client) => client.send(command, { abortSignal }));
        if (!isListing(response)) throw new Error("the response is not a listing: check the S3 endpoint");
        return response;
      });
      yield page;
      if (page.IsTruncated !== true) return;

      const next = page.NextContinuationToken;
      if (!next || next === ContinuationToken) {
        const reason = "the listing is truncated, and has no new continuation token";
        throw new ObjectStoreError("unavailable", `cannot ${listing} at ${this.url}: ${reason}`);
      }
      ContinuationToken = next;
    }
  }
}

/** Returns whether a response is a listing. The SDK reads any other document, and no body at all, as an empty one. */
function isListing({ IsTruncated, Contents = [], CommonPrefixes = [] }: ListObjectsV2CommandOutput): boolean {
  return typeof IsTruncated === "boolean" || Contents.length + CommonPrefixes.length > 0;
}

function isTransient(error: Error): boolean {
  const status = (error as Partial<S3ServiceException>).$metadata?.httpStatusCode ?? 0;
  return status >= 500 || status === 429 || transientCodes.has((error as NodeJS.ErrnoException).code);
}
