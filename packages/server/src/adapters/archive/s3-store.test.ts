/**
 * Tests S3Store against a mock server and a mock proxy on loopback. `npm run suite -- backup` tests it against a real
 * S3 server.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { after, beforeEach, type TestContext, test } from "node:test";
import { parseArchiveUrl, type S3Location } from "../../features/backup/archive/index.ts";
import { Authority } from "../testing/authority.ts";
import { S3Store } from "./s3-store.ts";

const folder = mkdtempSync(join(tmpdir(), "etcd-s3-"));
after(() => rmSync(folder, { recursive: true, force: true }));
let fileCount = 0;

function fileWith(content: string): string {
  const path = join(folder, String(fileCount++));
  writeFileSync(path, content);
  return path;
}

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/^AWS_|_PROXY$/i.test(name)) delete process.env[name];
  const empty = fileWith("");
  Object.assign(process.env, {
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: empty,
    AWS_SHARED_CREDENTIALS_FILE: empty,
  });
});

const whole: RequestListener = (_request, response) => response.end("content");

async function listen(t: TestContext, server: Server) {
  const requests: IncomingMessage[] = [];
  server.on("request", (request) => requests.push(request.resume()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { requests, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function open(t: TestContext, query: string): Promise<S3Store> {
  const location = parseArchiveUrl(`s3://bucket?${query}`) as S3Location;
  const store = await S3Store.open(location, { accessKeyId: "id", secretAccessKey: "secret" });
  t.after(() => store.close());
  return store;
}

const read = async (store: S3Store) => Buffer.from(await store.get("a")).toString();

async function secureServer(t: TestContext) {
  const authority = await Authority.create("CN=S3 CA");
  const issued = await authority.issue("CN=s3", { hosts: ["127.0.0.1"] });
  return { ...(await listen(t, createSecureServer(issued, whole))), bundle: fileWith(authority.cert) };
}

test("a download is retried after a broken connection or a short outage", async (t) => {
  const cut: RequestListener = (_request, response) =>
    response.writeHead(200, { "content-length": 7 }).write("con", () => response.destroy());
  const busy: RequestListener = (_request, response) => response.writeHead(503).end();
  const script = [cut, busy, busy, busy, whole];
  const { address } = await listen(
    t,
    createServer((request, response) => script.shift()!(request, response)),
  );
  assert.equal(await read(await open(t, `endpoint=http://${address}`)), "content");
});

test("a download that is denied is not retried", async (t) => {
  const { address, requests } = await listen(
    t,
    createServer((_request, response) => response.writeHead(403).end()),
  );
  await assert.rejects(read(await open(t, `endpoint=http://${address}`)), /HTTP 403/);
  assert.equal(requests.length, 1);
});

test("S3Store takes its region from the URL, else the environment, else the AWS profile, even with a custom endpoint", async (t) => {
  const { address, requests } = await listen(t, createServer(whole));
  const regionWith = async (query = "") => {
    await read(await open(t, `endpoint=http://${address}${query}`));
    return requests.at(-1)!.headers.authorization!.split("/")[2];
  };
  assert.equal(await regionWith(), "us-east-1");
  process.env["AWS_CONFIG_FILE"] = fileWith("[default]\nregion = of-default\n[profile other]\nregion = of-other\n");
  assert.equal(await regionWith(), "of-default");
  process.env["AWS_PROFILE"] = "other";
  assert.equal(await regionWith(), "of-other");
  process.env["AWS_DEFAULT_REGION"] = "of-variable";
  assert.deepEqual([await regionWith(), await regionWith("&region=of-url")], ["of-variable", "of-url"]);
});

test("uploads send the server-side encryption headers that the URL's sse parameters select", async (t) => {
  const { address, requests } = await listen(
    t,
    createServer((_request, response) => response.end()),
  );
  const arn = "arn:aws:kms:eu-west-1:1:key/k";
  for (const query of ["", "&sse=AES256", `&sse-kms-key-id=${arn}`])
    await (await open(t, `endpoint=http://${address}${query}`)).put("a", Uint8Array.of(1));
  const name = "x-amz-server-side-encryption";
  assert.deepEqual(
    requests.map(({ headers }) => [headers[name], headers[`${name}-aws-kms-key-id`]]),
    [
      [undefined, undefined],
      ["AES256", undefined],
      ["aws:kms", arn],
    ],
  );
});

test("a private CA is trusted through the profile's ca_bundle, and an unusable AWS_CA_BUNDLE overrides it and fails", async (t) => {
  const { address, bundle } = await secureServer(t);
  const download = async () => read(await open(t, `endpoint=https://${address}`));
  await assert.rejects(download(), /certificate/);
  process.env["AWS_CONFIG_FILE"] = fileWith(`[default]\nca_bundle = ${bundle}\n`);
  assert.equal(await download(), "content");
  process.env["AWS_CA_BUNDLE"] = fileWith("no certificate");
  await assert.rejects(download(), /holds no PEM certificate/);
  process.env["AWS_CA_BUNDLE"] = join(folder, "missing");
  await assert.rejects(download(), /cannot read the CA bundle/);
});

test("S3Store uses a proxy only if its URL has a proxy parameter, and sends the proxy's credentials in Proxy-Authorization", async (t) => {
  const direct = await listen(t, createServer(whole));
  const proxy = await listen(t, createServer(whole));
  process.env["http_proxy"] = `http://ann:p%40ss@${proxy.address}`;
  for (const query of ["", "&proxy=env", `&proxy=http://${proxy.address}`])
    await read(await open(t, `endpoint=http://${direct.address}${query}`));
  const url = `http://${direct.address}/bucket/a?x-id=GetObject`;
  assert.equal(direct.requests.length, 1);
  assert.deepEqual(
    proxy.requests.map(({ url, headers }) => [url, headers["proxy-authorization"]]),
    [
      [url, `Basic ${btoa("ann:p@ss")}`],
      [url, undefined],
    ],
  );
});

test("HTTPS requests through a proxy share one CONNECT tunnel, and verify the S3 server's certificate", async (t) => {
  const { address, bundle } = await secureServer(t);
  const tunnels: string[] = [];
  const server = createServer().on("connect", ({ url, headers }, client) => {
    if (headers["proxy-authorization"] === undefined) return void client.end("HTTP/1.1 407 Log in\r\n\r\n");
    tunnels.push(url!);
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, connect(Number(address.split(":")[1]), "127.0.0.1"), client, () => {});
  });
  const proxy = await listen(t, server);
  await assert.rejects(read(await open(t, `endpoint=https://${address}&proxy=http://${proxy.address}`)), /status 407/);
  process.env["HTTPS_PROXY"] = `ann:secret@${proxy.address}`;
  await assert.rejects(read(await open(t, `endpoint=https://${address}&proxy=env`)), /certificate/);
  process.env["AWS_CA_BUNDLE"] = bundle;
  tunnels.length = 0;
  const store = await open(t, `endpoint=https://${address}&proxy=env`);
  assert.deepEqual([await read(store), await read(store), tunnels], ["content", "content", [address]]);
});

const listingOf = (content: string) => `<?xml version="1.0"?><ListBucketResult>${content}</ListBucketResult>`;
const emptyListing = listingOf("<Name>bucket</Name><IsTruncated>false</IsTruncated><KeyCount>0</KeyCount>");

/** Returns a store whose server gives every request the response that `current` returns at that time. */
async function responding(t: TestContext, current: () => readonly [status: number, body: string]): Promise<S3Store> {
  const server = createServer((_request, response) => response.writeHead(current()[0]).end(current()[1]));
  return open(t, `endpoint=http://${(await listen(t, server)).address}`);
}

test("only a complete listing counts as empty", async (t) => {
  const truncated = "<IsTruncated>true</IsTruncated>";
  const failures: (readonly [number, string])[] = [
    [200, ""],
    [200, "<!DOCTYPE html><html><body><h1>Sign in</h1></body></html>"],
    [200, "{}"],
    [200, listingOf("")],
    [200, listingOf(truncated)],
    [200, listingOf(`${truncated}<NextContinuationToken>same</NextContinuationToken>`)],
    [200, "<Error><Code>AccessDenied</Code></Error>"],
    [404, "<Error><Code>NoSuchBucket</Code></Error>"],
    [403, "<Error><Code>AccessDenied</Code></Error>"],
  ];
  let response: readonly [number, string] = [200, emptyListing];
  const store = await responding(t, () => response);
  assert.deepEqual([await store.folders(""), await store.list("", { limit: 1 })], [[], []]);

  for (response of failures) {
    await assert.rejects(store.folders(""), /cannot list the bucket/, response[1]);
    await assert.rejects(store.list("", { limit: 1 }), /cannot list the bucket/, response[1]);
  }
});

test("a listing that is cut off at any byte is an error", async (t) => {
  let length = 0;
  const store = await responding(t, () => [200, emptyListing.slice(0, length)]);

  for (; length < emptyListing.length; length++)
    await assert.rejects(store.folders(""), /cannot list the bucket/, emptyListing.slice(0, length));
});
