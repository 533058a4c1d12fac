import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeKubernetesObject, mayBeSecret } from "./kubernetes-object.ts";

const field = (number: number, content: string) => String.fromCharCode(number * 8 + 2, content.length) + content;
const metadata = field(1, "db") + field(3, "shop") + field(11, field(1, "app") + field(2, "web"));
const typeMeta = field(1, "v1") + field(2, "Secret");
const protobuf = `k8s\0${field(1, typeMeta)}${field(2, field(1, metadata) + field(2, "pw"))}`;
const json = JSON.stringify({
  apiVersion: "v1",
  data: { password: "pw" },
  kind: "Secret",
  metadata: { name: "db", namespace: "shop", labels: { app: "web" } },
});

test("decodeKubernetesObject() returns the same object for protobuf and JSON", () => {
  const expected = { apiVersion: "v1", kind: "Secret", name: "db", namespace: "shop", labels: [["app", "web"]] };
  for (const value of [protobuf, json]) assert.deepEqual(decodeKubernetesObject(value), expected);
});

test("empty, malformed and encrypted values are neither decoded as Kubernetes objects nor treated as Secrets", () => {
  for (const value of ["", "null", "{}", '{"kind":1}', "k8s\0", `k8s\0${"\xff".repeat(50)}`, "k8s:enc:aescbc:v1:"])
    assert.deepEqual([decodeKubernetesObject(value), mayBeSecret(value)], [undefined, false], value);
});

test("mayBeSecret() recognizes every truncated Secret that is long enough to include its data", () => {
  for (const value of [protobuf, json])
    for (let end = value.indexOf("pw"); end <= value.length; end++)
      assert.ok(mayBeSecret(value.slice(0, end)), value.slice(0, end));
});
