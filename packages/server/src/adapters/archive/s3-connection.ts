/**
 * An S3 client that picks up rotated credentials. The SDK reads the AWS credentials and configuration files once per
 * process, and keeps credentials that have no expiry for the life of a client. The SDK's client is therefore replaced
 * when the files change or the server denies access.
 */

import type { S3ClientConfig, S3ServiceException } from "@aws-sdk/client-s3";
import type { S3Location } from "../../features/backup/archive/index.ts";
import { loadSharedConfigFiles, S3Client } from "./aws-sdk.ts";
import { s3ConfigOf } from "./s3-client.ts";

/**
 * Minimum interval between routine reads of the AWS configuration files. It is also the minimum interval between
 * replacements of the client after access was denied.
 */
const reloadIntervalMs = 10_000;
/** Names of access-denied errors that have neither HTTP status 401 nor 403. */
const denialNames = ["CredentialsProviderError", "ExpiredToken", "InvalidToken", "TokenRefreshRequired"];

/** The connections to one S3 server. */
export class S3Connection {
  readonly #config: S3ClientConfig;
  #client: S3Client;
  /** The content of the AWS credentials and configuration files at the time when `#client` was created. */
  #files: string;
  #readMs = performance.now();
  #replacedMs = Number.NEGATIVE_INFINITY;

  /**
   * Creates a client without contacting the server. `credentials` replace the AWS credential chain. Rejects like
   * `s3ConfigOf`.
   */
  static async open(location: S3Location, credentials?: S3ClientConfig["credentials"]): Promise<S3Connection> {
    const files = await readAwsFiles();
    return new S3Connection(await s3ConfigOf(location, credentials), files);
  }

  private constructor(config: S3ClientConfig, files: string) {
    this.#client = new S3Client(config);
    // All clients share one request handler and its sockets, so replacing a client breaks no request in flight.
    this.#config = { ...config, requestHandler: this.#client.config.requestHandler };
    this.#files = files;
  }

  /** Sends a request, and repeats it once if it was denied and the credentials may have changed. */
  async send<Response>(request: (client: S3Client) => Promise<Response>): Promise<Response> {
    if (this.#config.credentials !== undefined) return await request(this.#client);
    if (performance.now() - this.#readMs >= reloadIntervalMs) await this.#reload({ wasDenied: false });

    const client = this.#client;
    try {
      return await request(client);
    } catch (error) {
      if (!isDenial(error as Error)) throw error;

      await this.#reload({ wasDenied: true });
      if (this.#client === client) throw error;
      return await request(this.#client);
    }
  }

  close(): void {
    this.#client.destroy();
  }

  async #reload({ wasDenied }: { wasDenied: boolean }): Promise<void> {
    this.#readMs = performance.now();
    const files = await readAwsFiles();

    // A `credential_process` or an assumed role can provide new credentials even though the AWS files have not changed.
    const isDue = wasDenied && performance.now() - this.#replacedMs >= reloadIntervalMs;
    if (files === this.#files && !isDue) return;

    this.#client = new S3Client(this.#config);
    this.#files = files;
    this.#replacedMs = performance.now();
  }
}

/** Returns the content of the AWS credentials and configuration files, and refreshes the SDK's cache of them. */
async function readAwsFiles(): Promise<string> {
  return JSON.stringify(await loadSharedConfigFiles({ ignoreCache: true }));
}

function isDenial(error: Error): boolean {
  const status = (error as Partial<S3ServiceException>).$metadata?.httpStatusCode;
  return status === 401 || status === 403 || denialNames.includes(error.name);
}
