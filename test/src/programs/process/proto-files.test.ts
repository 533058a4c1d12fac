import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { services } from "@etcd-ts/proto";
import { Client, credentials } from "@grpc/grpc-js";
import { loadSync, type ServiceDefinition } from "@grpc/proto-loader";
import { endAll } from "../../harness/index.ts";
import { freshDirectory, startMember } from "./start-member.ts";

after(endAll);

const shipped = fileURLToPath(new URL("../../../../dist/proto/", import.meta.url));
const load = (file: string) => loadSync(file, { includeDirs: [shipped], keepCase: true, longs: String });

test("the shipped .proto files load one by one and declare every method of the API", () => {
  const definitions = readdirSync(shipped).flatMap((file) => Object.values(load(file)));
  const declared = definitions.filter((one): one is ServiceDefinition => !("format" in one));
  const pathsOf = (all: readonly Readonly<Record<string, { path: string }>>[]) =>
    new Set(all.flatMap((service) => Object.values(service).map(({ path }) => path)));
  assert.deepEqual(pathsOf(declared), pathsOf(Object.values(services)));
});

test("a client made from the shipped rpc.proto puts and gets a key", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t));
  const client = new Client(endpoint, credentials.createInsecure());
  t.after(() => client.close());
  const kv = load("rpc.proto")["etcdserverpb.KV"] as ServiceDefinition;
  const call = (method: string, request: object) =>
    new Promise<unknown>((resolve, reject) => {
      const { path, requestSerialize, responseDeserialize } = kv[method] ?? assert.fail(`KV has no ${method}`);
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, response) =>
        error === null ? resolve(response) : reject(error),
      );
    });
  const key = Buffer.from("greeting");
  const value = Buffer.from("hello");
  await call("Put", { key, value });
  const { kvs } = (await call("Range", { key })) as { kvs: unknown };
  assert.deepEqual(kvs, [{ key, value, create_revision: "2", mod_revision: "2", version: "1" }]);
  await etcd.stop();
});
