/**
 * Tests rate limits, dropped connections and rotated access keys on a mock bucket. `npm run suite -- witness` uses real
 * S3 servers.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { probeStore } from "../../features/witness/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { openArchive } from "../archive/open-archive.ts";
import { openWitnessStore } from "./open-witness-store.ts";

const first = { expected: undefined, bytes: Uint8Array.of(1) };
const failure = (status: number, code: string) => ({ status, etag: "", body: `<Error><Code>${code}</Code></Error>` });

/** A bucket with one access key, which allows one write per second to an object. */
class Bucket {
  keyId = "";
  throttledCount = 0;
  readonly #objects = new Map<string, { body: Buffer; etag: string; atMs: number }>();

  respond({ method, url = "", headers }: IncomingMessage, body: Buffer) {
    if (!headers.authorization?.includes(`Credential=${this.keyId}/`)) return failure(403, "InvalidAccessKeyId");

    const [name = ""] = url.split("?");
    const stored = this.#objects.get(name);
    if (method === "GET") return stored === undefined ? failure(404, "NoSuchKey") : { status: 200, ...stored };

    // The limit is 990 ms rather than 1,000 ms, because the client's timers may fire slightly early.
    if (stored !== undefined && performance.now() - stored.atMs < 990) {
      this.throttledCount++;
      return failure(429, "TooManyRequests");
    }
    if (headers["if-match"] !== stored?.etag) return failure(412, "PreconditionFailed");

    const etag = `"${body.toString("hex")}"`;
    this.#objects.set(name, { body, etag, atMs: performance.now() });
    return { status: 200, etag, body: "" };
  }
}

async function setUp(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "etcd-s3-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const name of Object.keys(process.env)) if (/^AWS_/.test(name)) delete process.env[name];
  Object.assign(process.env, {
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: join(folder, "config"),
    AWS_SHARED_CREDENTIALS_FILE: join(folder, "credentials"),
  });

  const bucket = new Bucket();
  const rotateKey = (keyId: string) => {
    bucket.keyId = keyId;
    writeFileSync(join(folder, "credentials"), `[default]\naws_access_key_id=${keyId}\naws_secret_access_key=secret\n`);
  };
  rotateKey("first");

  // Like MinIO, the server drops a connection after a failed precondition without announcing it.
  const doomed = new WeakSet<Socket>();
  const server = createServer((request, response) => {
    if (doomed.has(request.socket)) return void request.socket.destroy();

    void buffer(request).then((content) => {
      const { status, etag, body } = bucket.respond(request, content);
      if (status === 412) doomed.add(request.socket);
      response.writeHead(status, { etag }).end(body);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());

  const url = `s3://bucket?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const open = async () => {
    const store = await openWitnessStore(url, { ownDirs: [], timeoutMs: 60_000 });
    t.after(() => store.close());
    return store;
  };
  return { bucket, rotateKey, url, open };
}

test("a client writes an object at most once per second, and waits if another client has written it", async (t) => {
  const { bucket, open } = await setUp(t);
  const store = await open();
  const other = await open();

  await store.swap("a", first);
  assert.equal(await store.swap("a", { expected: '"01"', bytes: Uint8Array.of(2) }), true);
  assert.equal(bucket.throttledCount, 0);

  assert.equal(await other.swap("a", { expected: '"02"', bytes: Uint8Array.of(3) }), true);
  assert.ok(bucket.throttledCount <= 1);
});

test("a bucket that allows one write per second to an object passes probeStore()", async (t) => {
  const { open } = await setUp(t);
  await probeStore({ store: await open(), random: new SeededRandom(1), witnessId: 1n, clusterId: 2n, memberId: 3n });
});

test("a read succeeds after rejected writes whose connections the server drops", async (t) => {
  const { open } = await setUp(t);
  const store = await open();

  const swaps = ["a", "b", "c", "d"].map((name) => store.swap(name, { ...first, expected: '"outdated"' }));
  assert.deepEqual(await Promise.all(swaps), [false, false, false, false]);
  assert.equal(await store.read("a"), undefined);
});

test("an open witness store and an open archive switch to a rotated AWS access key without a failed operation", async (t) => {
  const { bucket, rotateKey, url, open } = await setUp(t);
  const witness = await open();
  const archive = await openArchive({ url });
  t.after(() => archive.close());

  for (const keyId of ["first", "second", "third"]) {
    rotateKey(keyId);
    assert.equal(await witness.swap(`witness-${keyId}`, first), true);
    await archive.put(`archive-${keyId}`, first.bytes);
  }

  bucket.keyId = "unknown";
  await assert.rejects(witness.read("a"), /InvalidAccessKeyId \(HTTP 403\)/);
});
