/**
 * A witness store in an S3 bucket. A version is an ETag, and a swap is a PutObject with `If-Match` or `If-None-Match`.
 * Some servers ignore these headers, so the store must pass `probeStore` before it is used. This module is loaded only
 * for an `s3://` URL.
 *
 * Cloudflare R2 allows one write per second to an object, and responds with HTTP 429 above that. So a swap waits for a
 * second after this client's last write of the object, and is repeated if another writer has used up the limit.
 */

import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { S3ServiceException } from "@aws-sdk/client-s3";
import type { S3Location } from "../../features/backup/archive/index.ts";
import {
  ObjectStoreError,
  type Swap,
  type VersionedObject,
  type WitnessStore,
  witnessObjectBytesMax,
} from "../../ports/index.ts";
import { GetObjectCommand, PutObjectCommand } from "../archive/aws-sdk.ts";
import { describeS3Failure, putRequest } from "../archive/s3-client.ts";
import { S3Connection } from "../archive/s3-connection.ts";
import { TimedOperations } from "../archive/timed-operations.ts";

const writeIntervalMs = 1_000;
/** Maximum number of attempts of a throttled write. All attempts and their backoff fit within the default timeout. */
const attemptsMax = 4;

/**
 * An HTTP 429 response, as an error that the SDK does not retry: the SDK's backoff is too short for one write per
 * second.
 */
class ThrottledError extends Error {
  override readonly name = "ThrottledError";
}

/** Stores objects below the prefix of a bucket. */
export class S3WitnessStore implements WitnessStore {
  readonly url: string;
  readonly #location: S3Location;
  readonly #connection: S3Connection;
  readonly #operations: TimedOperations;
  /**
   * Map from object name to the time of this client's last write. It stays small, because a member writes only five
   * objects.
   */
  readonly #writtenMs = new Map<string, number>();

  /** Creates a client without contacting the server. The timeout covers a whole operation, including its retries. */
  static async open(location: S3Location, timeoutMs: number): Promise<S3WitnessStore> {
    return new S3WitnessStore(location, { connection: await S3Connection.open(location), timeoutMs });
  }

  private constructor(
    location: S3Location,
    { connection, timeoutMs }: { connection: S3Connection; timeoutMs: number },
  ) {
    this.url = location.url;
    this.#location = location;
    this.#connection = connection;
    this.#operations = new TimedOperations({ url: location.url, timeoutMs, reasonOf: describeS3Failure });
  }

  read(name: string): Promise<VersionedObject | undefined> {
    return this.#operations.run(`read ${name}`, async (abortSignal) => {
      try {
        const { Body, ETag } = await this.#connection.send((client) =>
          client.send(new GetObjectCommand(this.#object(name)), { abortSignal }),
        );
        const bytes = await readBounded(Body as Readable, name);
        if (!ETag) throw new Error("the response has no ETag");
        return { bytes, version: ETag };
      } catch (error) {
        if ((error as Error).name === "NoSuchKey") return undefined;
        throw error;
      }
    });
  }

  swap(name: string, swap: Swap): Promise<boolean> {
    return this.#operations.run(`write ${name}`, async (signal) => {
      const pauseMs = (this.#writtenMs.get(name) ?? Number.NEGATIVE_INFINITY) + writeIntervalMs - performance.now();
      if (pauseMs > 0) await sleep(Math.ceil(pauseMs), undefined, { signal });

      for (let attempt = 1; ; attempt++) {
        try {
          return await this.#put(name, { ...swap, signal });
        } catch (error) {
          if (!(error instanceof ThrottledError) || attempt === attemptsMax) throw error;
          await sleep(writeIntervalMs, undefined, { signal });
        }
      }
    });
  }

  close(): void {
    this.#operations.close();
    this.#connection.close();
  }

  async #put(name: string, { expected, bytes, signal }: Swap & { signal: AbortSignal }): Promise<boolean> {
    const condition = expected === undefined ? { IfNoneMatch: "*" } : { IfMatch: expected };
    const command = new PutObjectCommand({ ...putRequest(this.#location, bytes), ...this.#object(name), ...condition });
    command.middlewareStack.add(
      (next) => (request) =>
        next(request).catch((error: unknown) => {
          throw statusOf(error) === 429 ? new ThrottledError("too many writes of the object (HTTP 429)") : error;
        }),
      { step: "deserialize", priority: "high" },
    );

    try {
      await this.#connection.send((client) => client.send(command, { abortSignal: signal }));
    } catch (error) {
      // AWS responds with 409 while another write of the object is in progress, and with NoSuchKey if the object was
      // deleted.
      if (statusOf(error) === 412 || statusOf(error) === 409 || (error as Error).name === "NoSuchKey") return false;
      throw error;
    }

    this.#writtenMs.set(name, performance.now());
    return true;
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#location.bucket, Key: this.#location.prefix + name };
  }
}

function statusOf(error: unknown): number | undefined {
  return (error as Partial<S3ServiceException>).$metadata?.httpStatusCode;
}

async function readBounded(body: Readable, name: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > witnessObjectBytesMax) throw new ObjectStoreError("damaged", `object ${name} is too large`);
    chunks.push(chunk);
  }
  return new Uint8Array(Buffer.concat(chunks));
}
