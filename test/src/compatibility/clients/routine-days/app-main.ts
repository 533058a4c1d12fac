/**
 * The application of `app.ts`, written with the libraries for Node. Its argument is `etcd3` for that npm package, or
 * the path of a build of our client.
 */
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";

type Requests = Record<"write" | "read", () => Promise<unknown>>;

const setting = (suffix: string) => process.env[`APP_${suffix}`] ?? "";
const name = setting("NAME");
const urls = setting("URLS").split(",");
const ttlSeconds = Number(setting("TTL"));
const login = setting("USER") === "" ? {} : { auth: { username: setting("USER"), password: setting("PASSWORD") } };
const tls = { ca: readFileSync(setting("CA")), cert: readFileSync(setting("CERT")), key: readFileSync(setting("KEY")) };
const folders = ["config", "jobs"];

async function startEtcd3(): Promise<Requests> {
  const { Etcd3 } = await import("etcd3");
  const client = new Etcd3({
    ...login,
    // grpc-js sends the host as SNI, which allows no IP address.
    grpcOptions: { "grpc.ssl_target_name_override": "localhost" },
    hosts: urls,
    credentials: { rootCertificate: tls.ca, certChain: tls.cert, privateKey: tls.key },
  });
  // The library leaves some of its own rejections unhandled.
  process.on("unhandledRejection", (error) => console.error(String(error)));

  for (const folder of folders) {
    const watcher = await client.watch().prefix(`/${folder}/`).create();
    watcher.on("put", ({ key }) => console.log(`event ${key}`));
    watcher.on("error", (error) => console.log(`failed ${folder} watch: ${error}`));
    // After a reconnection, the library stops at the first denied watch, so this is the only error that the others get.
    watcher.on("disconnected", (error) => console.log(`failed ${folder} watch: ${error}`));
  }

  const lease = client.lease(ttlSeconds);
  lease.on("lost", (error) => console.log(`lost lease: ${error}`));
  await lease.put(`/leases/${name}`).value("");
  await client.lock(`/locks/${name}`).ttl(ttlSeconds).acquire();

  return { write: () => client.put(`/data/${name}`).value("x").exec(), read: () => client.get(`/data/${name}`).exec() };
}

async function startOwnClient(path: string): Promise<Requests> {
  const { EtcdClient }: typeof import("@etcd-ts/client") = await import(path);
  const client = new EtcdClient({ ...login, endpoints: urls, tls });

  for (const folder of folders) {
    const watcher = client.watch({ prefix: `/${folder}/` });
    await watcher.started();
    printEvents(watcher).catch((error) => console.log(`lost ${folder} watch: ${error}`));
  }

  const lease = await client.lease(ttlSeconds);
  await client.put(`/leases/${name}`, "", { lease });
  const lock = await client.lock(`/locks/${name}`, { ttlSeconds });
  for (const [ability, { signal }] of Object.entries({ lease, lock }))
    signal.addEventListener("abort", () => console.log(`lost ${ability}: ${signal.reason}`));

  return { write: () => client.put(`/data/${name}`, "x"), read: () => client.get(`/data/${name}`) };
}

async function printEvents(events: AsyncIterable<{ readonly key: string }>): Promise<void> {
  for await (const { key } of events) console.log(`event ${key}`);
}

const library = process.argv[2] ?? "";
const requests = await (library === "etcd3" ? startEtcd3() : startOwnClient(library));

for await (const round of createInterface({ input: process.stdin })) {
  for (const [ability, request] of Object.entries(requests)) {
    await request().then(
      () => console.log(`ok ${ability} ${round}`),
      (error) => console.log(`failed ${ability}: ${error}`),
    );
  }
}
