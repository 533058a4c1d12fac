/**
 * A witness store in an S3 bucket. A version is an ETag, and a swap is a PutObject with `If-Match` or `If-None-Match`. Some servers
 * ignore these headers, so the store must pass `probeStore` before it is used. This module is loaded only for an `s3://` URL.
 */
import type { Readable } from "node:stream";
import { GetObjectCommand, PutObjectCommand, type S3Client, type S3ServiceException } from "@aws-sdk/client-s3";
import type { S3Location } from "../../backup/archive/index.ts";
import {
  ObjectStoreError,
  type Swap,
  type VersionedObject,
  type WitnessStore,
  witnessObjectBytesMax,
} from "../../ports/index.ts";
import { createS3Client, describeS3Failure, putRequest } from "../archive/s3-client.ts";
import { TimedOperations } from "../archive/timed-operations.ts";

/** Stores objects below the prefix of a bucket. */
export class S3WitnessStore implements WitnessStore {
  readonly url: string;
  readonly #location: S3Location;
  readonly #client: S3Client;
  readonly #operations: TimedOperations;

  /** Creates a client without contacting the server. The timeout covers a whole operation, including its retries. */
  static async open(location: S3Location, timeoutMs: number): Promise<S3WitnessStore> {
    return new S3WitnessStore(location, { client: await createS3Client(location, undefined), timeoutMs });
  }

  private constructor(location: S3Location, { client, timeoutMs }: { client: S3Client; timeoutMs: number }) {
    this.url = location.url;
    this.#location = location;
    this.#client = client;
    this.#operations = new TimedOperations({ url: location.url, timeoutMs, reasonOf: describeS3Failure });
  }

  read(name: string): Promise<VersionedObject | undefined> {
    return this.#operations.run(`read ${name}`, async (abortSignal) => {
      try {
        const { Body, ETag } = await this.#client.send(new GetObjectCommand(this.#object(name)), { abortSignal });
        const bytes = await readBounded(Body as Readable, name);
        if (!ETag) throw new Error("the response has no ETag");
        return { bytes, version: ETag };
      } catch (error) {
        if ((error as Error).name === "NoSuchKey") return undefined;
        throw error;
      }
    });
  }

  swap(name: string, { expected, bytes }: Swap): Promise<boolean> {
    return this.#operations.run(`write ${name}`, async (abortSignal) => {
      const condition = expected === undefined ? { IfNoneMatch: "*" } : { IfMatch: expected };
      const request = { ...putRequest(this.#location, bytes), ...this.#object(name), ...condition };
      try {
        await this.#client.send(new PutObjectCommand(request), { abortSignal });
        return true;
      } catch (error) {
        // AWS responds with 409 while another write of the object is in progress, and with NoSuchKey if the object was deleted.
        const status = (error as Partial<S3ServiceException>).$metadata?.httpStatusCode;
        if (status === 412 || status === 409 || (error as Error).name === "NoSuchKey") return false;
        throw error;
      }
    });
  }

  close(): void {
    this.#operations.close();
    this.#client.destroy();
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#location.bucket, Key: this.#location.prefix + name };
  }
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
